using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Backups of keyspaces with transactions, beside others, in memory.</summary>
public sealed class ExactBackupTests : IDisposable
{
    private static readonly KeyspaceDescriptor Bank = new("bank", 3, default) { HasTransactions = true };
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly TestBackups backups;

    public ExactBackupTests() => backups = new(system);

    public void Dispose() => backups.Dispose();

    [Fact]
    public async Task All_keyspaces_share_one_cut()
    {
        await CreateAsync(Bank, Bank with { Name = "fund" }, new("shop", 2, default));
        await backups.CreateAsync();

        Assert.Equal(["bank fund shop"], system.Cuts);
        Assert.True(backups.Newest.IsExact);
        Assert.Equal([1, 1, 1], backups.Newest.Keyspaces.Select(static one => one.Keys));
    }

    [Fact]
    public async Task Transactions_that_are_turned_on_meanwhile_count()
    {
        await CreateAsync(Bank with { HasTransactions = false });
        var read = 0;
        system.BeforeKey = _ =>
        {
            read++;
            Assert.IsType<Applied>(system.AlterKeyspaceAsync("bank", new() { TurnsTransactionsOn = true }).GetAwaiter().GetResult());
        };
        await backups.CreateAsync();

        Assert.Equal((1, true), (read, backups.Newest.Keyspaces.Single().Settings.HasTransactions));
    }

    [Fact]
    public async Task Without_a_cut_there_is_no_backup_and_the_next_run_goes_on()
    {
        await CreateAsync(Bank);
        system.BeforeCut = () => system.Failures.Enqueue(RejectionReason.Unavailable);
        var failure = await FailsAsync(BackupError.Unavailable, backups.CreateAsync());
        Assert.Contains("the backup of bank must be a consistent snapshot", failure.Message, StringComparison.Ordinal);
        Assert.Empty(backups.Folder.List());

        system.BeforeCut = () => system.Put("bank", "later", "2");
        await backups.CreateAsync();
        Assert.Contains("were read before", backups.Notices, StringComparison.Ordinal);
        Assert.Equal((2, true), (backups.Newest.Keys, backups.Newest.IsExact));
    }

    [Fact]
    public async Task A_restore_turns_transactions_on_unless_the_keyspace_has_a_policy_of_its_own()
    {
        await CreateAsync(Bank);
        await backups.CreateAsync();
        await system.CreateKeyspaceAsync(Bank with { Name = "empty", HasTransactions = false });
        await system.CreateKeyspaceAsync(Bank with { Name = "own", HasTransactions = false, MaxValueBytes = 100 });

        await backups.RestoreAsync(new() { NewName = "new" });
        await backups.RestoreAsync(new() { NewName = "empty" });
        await backups.RestoreAsync(new() { NewName = "own" });
        Assert.Contains("alter own --transactions on'", backups.Notices, StringComparison.Ordinal);
        Assert.Equal(
            ["bank", "empty", "new"],
            (await system.ListKeyspacesAsync())!.Where(static one => one.HasTransactions).Select(static one => one.Name));
    }

    private async Task CreateAsync(params KeyspaceDescriptor[] keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            Assert.IsType<Applied>(await system.CreateKeyspaceAsync(keyspace));
            system.Put(keyspace.Name, "key", "1");
        }
    }
}
