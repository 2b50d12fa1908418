using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.CommandLine;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Splits;
using MultiDc.Server.StateMachine;
using static MultiDc.Host.Tests.Splits.SplitSteps;

namespace MultiDc.Host.Tests.Splits;

[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class StalledSplitTests
{
    private const string Error = "the page cannot be read";

    private volatile bool isBroken = true;

    [Fact]
    public async Task Expiring_keys_and_locks_that_are_written_during_the_copy_reach_a_driver_in_another_datacenter()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 1, ConfigureSilo = static silo => SteppedSplit.RemoveKeeper(silo.Services),
        });
        var client = cluster.Client;
        await client.RunAsync("keyspace create expiring --shards 2 --leaders dc1");
        await BeginSplitAsync(client, "expiring");
        using var locks = new MultiDcLocks(client, TimeProvider.System, static () => 0.5);
        var held = new List<IHeldLock>();
        await SteppedSplit.DriveAsync(cluster, "expiring", async (step, shard) =>
        {
            if ((step, shard) != (SplitStep.Import, 3))
            {
                return;
            }

            for (var number = 0; number < 10; number++)
            {
                Assert.IsAssignableFrom<Applied>(await client.PutAsync("expiring", $"row/{number}", "", new TimeToLive(60 * Patience)));
                held.Add(await locks.AcquireAsync("expiring", $"{number}", Patience));
            }
        });

        Assert.Equal(10, (await client.RowsAsync("expiring")).Length);
        Assert.All(held, static one => Assert.True(one.IsHeld));
        await Task.WhenAll(held.Select(static one => one.ReleaseAsync()));
    }

    [Fact]
    [Trait("Group", "operations")]
    public async Task A_step_that_keeps_failing_shows_its_error_in_every_datacenter_until_it_succeeds()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 2,
            ConfigureSiloOptions = static options => options.ShowCallsToFilters = true,
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(FailPagesAsync),
        });
        await BeginSplitAsync(cluster.Client, "default");

        ErrorWatch[] watches = [new(), new(), new()];
        var ended = Task.WhenAll(watches.Select((watch, index) => cluster.ClientIn($"dc{index + 1}").WaitForSplitAsync("default", watch)));
        await UntilAsync("the error in the progress", () => Task.FromResult(watches.All(static watch => watch.HasSeenError)));
        Assert.Matches(
            $"split of keyspace default is stalled.*{Error}", await cluster.Client.RunAsync("doctor --json", ExitCode.NeedsMending));

        isBroken = false;
        Assert.All(await ended.WaitAsync(Patience), static report => Assert.Equal((4, null), (report.ShardCount, report.Obstacle)));
        await UntilAsync("the end of the report", () => Task.FromResult(
            cluster.Silos.All(static silo => silo.Services.GetRequiredService<SplitFailures>().FindStalled() is null)));
    }

    // A new leader refuses a split until it has counted its rows.
    private static Task BeginSplitAsync(IMultiDcClient client, string keyspace) =>
        UntilAsync("the split", async () => (await client.SplitKeyspaceAsync(keyspace, new() { ShardCount = 4 })).Failure is null);

    // Only the leader fails. The followers answer as usual, and must not hide its error.
    private async Task FailPagesAsync(IIncomingGrainCallContext call)
    {
        await call.Invoke();
        if (isBroken && call.Result is ScanReply { Split: SplitReply { To: not null } })
        {
            throw new InvalidOperationException(Error);
        }
    }

    private sealed class ErrorWatch : IProgress<SplitReport>
    {
        public bool HasSeenError { get; private set; }

        public void Report(SplitReport value) => HasSeenError |= value.Obstacle?.Contains(Error, StringComparison.Ordinal) == true;
    }
}
