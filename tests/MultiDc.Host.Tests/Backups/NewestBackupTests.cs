using MultiDc.Backup;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Backup.Tests.Buckets;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Which backup of a folder a restore takes if the user names none.</summary>
public sealed class NewestBackupTests : IAsyncLifetime, IDisposable
{
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly ChainBench.ShiftedClock clock = new();
    private readonly BackupRun run;

    public NewestBackupTests() => run = new(system, clock);

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("orders", 1);
        system.Put("orders", "key", "real");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => run.Dispose();

    [Theory]
    [InlineData("--overwrite")]
    [InlineData("--missing-only")]
    [InlineData("--only-rights")]
    public async Task The_backup_of_another_system_in_a_shared_folder_must_be_named(string mode)
    {
        await run.DoAsync("create");
        var own = run.Newest.Id;
        await BackUpStagingAsync();

        var (exitCode, _, error) = await run.RunAsync("restore", mode);

        Assert.Equal(["key"], system.StateOf("orders").Keys);
        Assert.Equal(2, exitCode);
        Assert.Contains($"--backup {own} ", error, StringComparison.Ordinal);
        Assert.Contains("ClusterId 'staging'", error, StringComparison.Ordinal);
        Assert.Contains("\tClusterId 'staging'", await run.DoAsync("list"), StringComparison.Ordinal);
        await run.DoAsync("restore", "--overwrite", "--allow-lower-revisions", "--backup", run.Newest.Id);
        Assert.Equal(["test"], system.StateOf("orders").Keys);
    }

    [Fact]
    public async Task The_newest_backup_need_not_be_named_if_it_is_the_targets_own()
    {
        await BackUpStagingAsync();
        await run.DoAsync("create");
        await run.DoAsync("restore", "--as", "copy");
        Assert.Equal(["key"], system.StateOf("copy").Keys);
    }

    [Fact]
    public async Task A_program_must_name_it_too()
    {
        var backups = new BackupRepository(run.Path);
        await backups.CreateAsync(system);
        await BackUpStagingAsync();
        var refusal = await Assert.ThrowsAsync<BackupException>(() => backups.RestoreAsync(system, new() { Overwrite = true }));
        Assert.Equal(BackupError.InvalidArgument, refusal.Error);
        Assert.Equal(["key"], system.StateOf("orders").Keys);
    }

    [Fact]
    public async Task A_folder_of_one_other_system_leaves_nothing_to_choose()
    {
        await BackUpStagingAsync();
        await run.DoAsync("restore", "--overwrite", "--allow-lower-revisions");
        Assert.Equal(["test"], system.StateOf("orders").Keys);
    }

    [Fact]
    public async Task A_backup_after_a_clock_that_was_ahead_is_the_newest()
    {
        clock.Shift = TimeSpan.FromHours(1);
        await run.DoAsync("create");
        clock.Shift = default;
        foreach (var value in new[] { "second", "third" })
        {
            var previous = run.Newest.Id;
            system.Put("orders", "key", value);
            await run.DoAsync("create", "-k", "orders");
            await run.DoAsync("restore", "--as", value);
            Assert.Equal(value, system.StateOf(value)["key"]);
            File.Delete(run.Folder.ManifestOf(previous));
        }
    }

    private async Task BackUpStagingAsync()
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("orders", 1);
        staging.Put("orders", "test", "data");
        await new BackupRepository(run.Path) { AssumedClusterId = "staging" }.CreateAsync(staging);
    }
}
