using MultiDc.Backup.Tests.Buckets;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Which backup of a folder a restore takes if the user names none.</summary>
public sealed class NewestBackupTests : IAsyncLifetime, IDisposable
{
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly ChainBench.ShiftedClock clock = new();
    private readonly TestBackups backups;

    public NewestBackupTests() => backups = new(system, clock);

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("orders", 1);
        system.Put("orders", "key", "real");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => backups.Dispose();

    [Fact]
    public async Task The_newest_backup_need_not_be_named_if_it_is_the_targets_own()
    {
        await BackUpStagingAsync();
        await backups.CreateAsync();
        await backups.RestoreAsync(new() { NewName = "copy" });
        Assert.Equal(["key"], system.StateOf("copy").Keys);
    }

    [Fact]
    public async Task The_backup_of_another_system_in_a_shared_folder_must_be_named()
    {
        await backups.CreateAsync();
        var own = backups.Newest.Id;
        await BackUpStagingAsync();

        var ofKeys = await FailsAsync(BackupError.InvalidArgument, backups.RestoreAsync(new() { Overwrite = true }));
        var ofRights = await FailsAsync(BackupError.InvalidArgument, backups.RestoreRightsAsync());

        Assert.Equal(["key"], system.StateOf("orders").Keys);
        Assert.All([ofKeys.Message, ofRights.Message], message =>
        {
            Assert.Contains($"BackupId {own} ", message, StringComparison.Ordinal);
            Assert.Contains("ClusterId 'staging'", message, StringComparison.Ordinal);
        });
        await backups.RestoreAsync(
            new() { Overwrite = true, AllowLowerRevisions = true, BackupId = backups.Newest.Id, FromSystem = "staging" });
        Assert.Equal(["test"], system.StateOf("orders").Keys);
    }

    [Fact]
    public async Task A_folder_of_one_other_system_leaves_nothing_to_choose()
    {
        await BackUpStagingAsync();
        await backups.RestoreAsync(new() { Overwrite = true, AllowLowerRevisions = true, FromSystem = "staging" });
        Assert.Equal(["test"], system.StateOf("orders").Keys);
    }

    [Fact]
    public async Task A_backup_after_a_clock_that_was_ahead_is_the_newest()
    {
        clock.Shift = TimeSpan.FromHours(1);
        await backups.CreateAsync();
        clock.Shift = default;
        foreach (var value in new[] { "second", "third" })
        {
            var previous = backups.Newest.Id;
            system.Put("orders", "key", value);
            await backups.CreateAsync(new() { Keyspaces = ["orders"] });
            await backups.RestoreAsync(new() { NewName = value });
            Assert.Equal(value, system.StateOf(value)["key"]);
            File.Delete(backups.Folder.ManifestOf(previous));
        }
    }

    private async Task BackUpStagingAsync()
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("orders", 1);
        staging.Put("orders", "test", "data");
        await new BackupRepository(backups.Path) { AssumedClusterId = "staging" }.CreateAsync(staging);
    }
}
