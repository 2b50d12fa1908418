using MultiDc.Backup;
using MultiDc.Backup.Undelete;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Deadlines.Tests;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class RestoreTests(World world) : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TestGrain grain = new(world);
    private readonly TemporaryFolder folder = new();

    private BackupRepository Backups => new(folder.Path);

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_brings_back_the_deadlines_of_the_backup_and_removes_later_ones(bool isOfOneGrain)
    {
        await BackUpWithDeadlineAsync();
        await grain.WriteAsync("paid", Deadline.Cancel("expire"), Deadline.After("ship", Hour));

        if (isOfOneGrain)
        {
            var keys = new ApplicationKeys("app");
            var request = new GrainRollbackRequest(grain.StatePrefix, keys.RemindersOf(grain.Id), keys.CopyMarksOf(grain.Id), false);
            await Backups.RollBackGrainAsync(world.Store.Client, new(), request, CancellationToken.None);
        }
        else
        {
            await Backups.RestoreAsync(world.Store.Client, new() { Overwrite = true });
        }

        await world.AdvanceAsync(Hour);
        Assert.Equal("set expire", await grain.ReadAsync());
    }

    [Theory]
    [InlineData("app/state/")]
    [InlineData("app/")]
    public async Task A_missing_state_comes_back_with_its_deadline(string prefix)
    {
        await BackUpWithDeadlineAsync();
        await grain.CallAsync(static states => states.Main.ClearStateAsync(Deadline.Cancel("expire")));

        await RestoreMissingAsync(prefix);

        await world.AdvanceAsync(Hour);
        Assert.Equal("set expire", await grain.ReadAsync());
    }

    [Fact]
    public async Task A_cancelled_deadline_does_not_come_back_beside_a_newer_state()
    {
        await BackUpWithDeadlineAsync();
        await grain.WriteAsync("paid", Deadline.Cancel("expire"));

        await RestoreMissingAsync("app/");

        await world.AdvanceAsync(Hour);
        Assert.Equal("set paid", await grain.ReadAsync());
    }

    private async Task BackUpWithDeadlineAsync()
    {
        await grain.WriteAsync("set", Deadline.After("expire", Hour));
        await Backups.CreateAsync(world.Store.Client);
    }

    private Task<MissingKeysResult> RestoreMissingAsync(string prefix) => Backups.RestoreMissingAsync(
        world.Store.Client, new(), new(System.Text.Encoding.UTF8.GetBytes(prefix), null), CancellationToken.None);
}
