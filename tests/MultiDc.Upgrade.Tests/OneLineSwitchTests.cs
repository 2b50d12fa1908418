using MultiDc.Trials.Launching;
using static MultiDc.Upgrade.Tests.StreamBacklog;

namespace MultiDc.Upgrade.Tests;

/// <summary>
/// An application changes from the single providers of the previous release to today's <c>UseMultiDcApplication</c>, one silo at a time,
/// in two clusters.
/// </summary>
[Trait("Group", "compatibility")]
public sealed class OneLineSwitchTests : IAsyncLifetime
{
    private readonly ThreeDatacenters system = new() { UsesPostgres = false };

    [EarlierReleaseFact]
    public async Task A_rolling_deployment_keeps_state_reminders_and_undelivered_events()
    {
        var previous = await Release.PreviousAsync();
        await system.FoundAsync(Release.Today);
        (await system.RunAsync(Release.Today, "dc2", "status", "--wait", "safe")).EnsureSuccess();
        await using var oldFirst = await StartAsync(previous, "dc1");
        await using var oldSecond = await StartAsync(previous, "dc2");
        await ExecuteAsync(oldFirst, "subscribe");
        await ExecuteAsync(oldFirst, "remind");
        await ExecuteAsync(oldSecond, "publish 1");
        await Until.SeenAsync(() => ExecuteAsync(oldSecond, "received"), static received => received == "1; 1");

        // From now on, the old silos refuse all events, so only the new ones can deliver these.
        await ExecuteAsync(oldFirst, "hold");
        await ExecuteAsync(oldSecond, "hold");
        await ExecuteAsync(oldFirst, "publish 2");
        await ExecuteAsync(oldSecond, "outbox 3");

        await using var newFirst = await StartAsync(Release.Today, "dc1");
        Assert.Equal("1; 1", await ExecuteAsync(newFirst, "received"));
        await TwoPrograms.FinishAsync(oldFirst);
        await RequireTicksAsync(oldSecond);

        await using var newSecond = await StartAsync(Release.Today, "dc2");
        await TwoPrograms.FinishAsync(oldSecond);
        await Until.SeenAsync(() => ExecuteAsync(newSecond, "received"), static received => received == "1 2 3; 1 2 3");
        await RequireTicksAsync(newFirst);

        await TwoPrograms.FinishAsync(newFirst);
        await TwoPrograms.FinishAsync(newSecond);
        await system.DeleteAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await system.DisposeAsync();

    private static async Task RequireTicksAsync(RunningProcess silo)
    {
        var before = int.Parse(await ExecuteAsync(silo, "ticks"));
        await Until.SeenAsync(() => ExecuteAsync(silo, "ticks"), ticks => int.Parse(ticks) > before + 1);
    }

    private async Task<RunningProcess> StartAsync(Release release, string datacenter)
    {
        var setup = release == Release.Today ? "one-line" : "providers";
        var silo = release.Program("application", system.ClientConfigurationOf(datacenter), $"{LoopbackPorts.Find(1)[0]}", setup).Start();
        await ExecuteAsync(silo, "ready");
        return silo;
    }
}
