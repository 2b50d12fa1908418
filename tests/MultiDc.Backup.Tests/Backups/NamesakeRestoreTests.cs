using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.TestingHost;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Two systems have the default name and the default settings.</summary>
public sealed class NamesakeRestoreTests : IDisposable
{
    private readonly FakeTimeProvider time = new(new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly InMemoryMultiDc older;
    private readonly InMemoryMultiDc newer;
    private readonly TestBackups backups;

    public NamesakeRestoreTests()
    {
        older = new(time);
        time.Advance(TimeSpan.FromSeconds(1));
        newer = new(time);
        backups = new(older.Client);
    }

    public void Dispose()
    {
        backups.Dispose();
        older.Dispose();
        newer.Dispose();
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Only_the_own_backup_replaces_live_keys_unless_the_system_is_named(bool hasIdentity, bool isOfOlder)
    {
        var (source, target) = isOfOlder ? (older.Client, newer.Client) : (newer.Client, older.Client);
        await source.PutAsync("default", "k", "saved");
        await backups.Repository.CreateAsync(source);
        if (!hasIdentity)
        {
            (backups.Newest with { Identity = null }).Write(backups.Folder);
        }

        await source.PutAsync("default", "k", "changed");
        await target.PutAsync("default", "k", "live");
        var overwrite = new RestoreOptions { Overwrite = true, AllowLowerRevisions = true };

        var refusal = await FailsAsync(BackupError.InvalidArgument, backups.Repository.RestoreAsync(target, overwrite));
        Assert.Contains($"FromSystem {backups.Newest.ClusterId}", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("live", await ValueOfAsync(target));

        await backups.Repository.RestoreAsync(source, overwrite);
        await backups.Repository.RestoreAsync(target, overwrite with { FromSystem = backups.Newest.ClusterId });
        Assert.Equal(("saved", "saved"), (await ValueOfAsync(source), await ValueOfAsync(target)));
    }

    [Fact]
    public async Task A_new_system_takes_the_backup_of_the_lost_one()
    {
        await older.Client.PutAsync("default", "k", "saved");
        await backups.CreateAsync();

        await backups.Repository.RestoreAsync(newer.Client);

        Assert.Equal("saved", await ValueOfAsync(newer.Client));
    }

    [Fact]
    public async Task A_backup_stays_the_own_one_after_its_keyspace_was_created_again()
    {
        await older.Client.CreateKeyspaceAsync("orders", 1);
        await older.Client.PutAsync("orders", "k", "saved");
        await backups.CreateAsync(new() { Keyspaces = ["orders"] });
        await older.Client.DropKeyspaceAsync("orders");
        await older.Client.CreateKeyspaceAsync("orders", 1);
        await older.Client.PutAsync("orders", "k", "live");

        await backups.RestoreAsync(new() { Overwrite = true });

        Assert.Equal("saved", await older.Client.Keyspace("orders").GetStringAsync("k"));
    }

    [Fact]
    public async Task A_shared_folder_does_not_give_a_system_the_newer_backup_of_its_namesake()
    {
        await older.Client.PutAsync("default", "k", "own");
        var own = await backups.CreateAsync();
        await newer.Client.PutAsync("default", "k", "foreign");
        await backups.Repository.CreateAsync(newer.Client);

        var refusal = await FailsAsync(BackupError.InvalidArgument, backups.RestoreAsync(new() { NewName = "copy" }));

        Assert.Matches($"{own.Backup.Id} .*the target of this restore", refusal.Message);
    }

    private static Task<string?> ValueOfAsync(IMultiDcClient client) => client.Keyspace("default").GetStringAsync("k");
}
