using System.Text.RegularExpressions;
using MultiDc.Client;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.Grains;
using MultiDc.Ring;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>
/// A keyspace is split under an Orleans web application that keeps everything in it: membership, small and large grain states, reminders,
/// sessions and locks. Each datacenter has one process of MultiDc and one of the application. Requests may fail, but nothing may be lost.
/// </summary>
public sealed partial class ApplicationSplitTests : IAsyncLifetime
{
    private const string Keyspace = SizedSystem.Keyspace;
    private const int Parents = 6;
    private const int Children = 12;

    private readonly ITestOutputHelper output;
    private readonly SizedSystem system;
    private readonly List<ApplicationProcess> applications;
    private readonly HeldLocks locks;
    private readonly TickingClocks clocks = new();

    public ApplicationSplitTests(ITestOutputHelper output)
    {
        this.output = output;
        system = new(output, Parents);
        applications = [.. system.Silos.Select(silo => new ApplicationProcess(system, silo.Datacenter))];
        locks = new(system, NeighborOf);
    }

    private IMultiDcClient Client => system.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var application in applications)
        {
            await application.DisposeAsync();
            output.WriteLine($"The log of the application in {application.Datacenter}:\n{string.Join('\n', application.Log.TakeLast(40))}");
        }

        await system.DisposeAsync();
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task An_application_loses_no_state_session_lock_or_reminder_in_a_split()
    {
        await StartAsync();
        await using var load = new ApplicationLoad(system, applications, TimeProvider.System);
        await BeginSplitAsync(load);
        await UntilSplitAsync(load);
        await locks.OutlastTimeToLiveAsync();
        await RequireNothingLostAsync(load);
    }

    [Fact]
    [Trait("Tier", "system")]
    [Trait("Group", "recovery")]
    public async Task An_application_loses_nothing_if_the_datacenter_that_drives_the_split_is_killed_during_the_copy()
    {
        await StartAsync();
        await using var load = new ApplicationLoad(system, applications, TimeProvider.System);
        await BeginSplitAsync(load);
        var driver = await UntilCopyingAsync();
        var silo = system.Silos.Single(one => one.Datacenter == driver);
        var killed = applications.Single(one => one.Datacenter == driver);
        await locks.RequireUnchangedAsync();
        await Task.WhenAll(silo.KillAsync(), killed.KillAsync());
        system.Tell($"{driver} is killed");
        Assert.True((await DescribeKeyspaceAsync()).Split?.Phase == SplitPhase.Copying, "the copy has ended before the kill");

        // The other two datacenters finish the split and do all the work.
        await UntilSplitAsync(load);
        await Task.WhenAll(locks.OutlastTimeToLiveAsync(), locks.UntilTakenOverAsync(killed), clocks.UntilAllTickAsync(NeighborOf(killed)));
        await locks.RequireUnchangedAsync();
        await load.UntilAllProgressAsync();

        await Task.WhenAll(system.StartAsync(silo), killed.StartAsync());
        await RequireNothingLostAsync(load);
    }

    [GeneratedRegex("^app/state/.*large.*/01$")]
    private static partial Regex SecondPartOfLargeState { get; }

    private ApplicationProcess NeighborOf(ApplicationProcess application) =>
        applications[(applications.IndexOf(application) + 1) % applications.Count];

    private async Task StartAsync()
    {
        await Task.WhenAll(applications.Select(static application => application.StartAsync()).Append(FoundAsync()));
        await clocks.StartAsync(applications);
        await locks.AcquireAsync(applications);
    }

    private async Task FoundAsync()
    {
        await system.FoundAsync("MultiDc:DefaultTimeout=00:01:00");
        await Until.SeenAsync(
            "the leaders are told to spread", () => Client.AlterKeyspaceAsync(Keyspace, new() { LeaderPolicy = LeaderPolicy.Spread }),
            static result => result is Applied);
        await Ballast.WriteAsync(Client);
    }

    private async Task BeginSplitAsync(ApplicationLoad load)
    {
        await load.UntilAllProgressAsync();
        await clocks.UntilAllTickAsync(applications[0]);
        await RequireEveryKindOfKeyAsync();
        await UntilLeadersAreEverywhereAsync();
        await Until.SeenAsync(
            "the split begins", () => Client.SplitKeyspaceAsync(Keyspace, new() { ShardCount = Children }),
            static report => report.Failure is null);
        system.Tell($"the split has begun; acknowledged: {load.Summary}");
    }

    /// <returns>The datacenter that drives the split, because it leads the ring.</returns>
    private async Task<string> UntilCopyingAsync()
    {
        var ring = await Until.SeenAsync(
            "the ring has a leader", () => FindLeadersAsync($"{ShardId.Ring}@"), static all => all.Length == 1);
        var copying = new TaskCompletionSource<SplitReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = new CancellationTokenSource(Until.Limit);
        var progress = new Progress<SplitReport>(report =>
        {
            if (report is { CopiedBytes: > 0, Obstacle: null })
            {
                copying.TrySetResult(report);
            }
        });
        var first = await await Task.WhenAny(copying.Task, Client.WaitForSplitAsync(Keyspace, progress, limit.Token));
        await limit.CancelAsync();
        system.Tell($"{ring[0]} has copied {first.CopiedBytes} of {first.Bytes} bytes");
        return ring[0];
    }

    private async Task UntilSplitAsync(ApplicationLoad load)
    {
        using var limit = new CancellationTokenSource(Until.Limit);
        var report = await Client.WaitForSplitAsync(Keyspace, cancellationToken: limit.Token);
        Assert.Null(report.Failure);
        Assert.Equal(Children, report.Keyspace!.ShardCount);
        system.Tell($"the split has ended; acknowledged: {load.Summary}");
    }

    private async Task RequireNothingLostAsync(ApplicationLoad load)
    {
        await UntilLeadersAreEverywhereAsync();
        await load.UntilAllProgressAsync();
        await load.StopAndRequireAllAsync(NeighborOf);
        await locks.RequireUnchangedAsync();
        await clocks.UntilAllTickAsync(applications[0]);
        await Ballast.RequireAllAsync(Client);
        foreach (var application in applications)
        {
            string[] expected = [.. Enumerable.Repeat("Dead", application.Starts - 1), "Active"];
            Assert.Equal(expected, await application.GetAsync<string[]>("members"));
            Assert.DoesNotContain(application.Log, static line => line.Contains("violation:", StringComparison.Ordinal));
        }

        system.Tell($"nothing is lost, and the reminders have ticked {clocks.Ticks} times");
    }

    // Otherwise a changed default could move one of them out of the keyspace, or store large states in one piece.
    private async Task RequireEveryKindOfKeyAsync()
    {
        var keys = await Client.ScanAsync(Keyspace, "app/").Select(static entry => entry.KeyText()).ToListAsync();
        Assert.Contains(keys, SecondPartOfLargeState.IsMatch);
        var kinds = keys.Select(static key => key.Split('/')[1]).ToHashSet();
        Assert.Superset(new HashSet<string> { "cache", "clusters", "reminders", "state" }, kinds);
    }

    private async Task UntilLeadersAreEverywhereAsync()
    {
        var keyspace = await DescribeKeyspaceAsync();
        var leaders = await Until.SeenAsync(
            "each datacenter leads a shard", () => FindLeadersAsync($"{keyspace.Group}/"),
            all => all.Length == keyspace.ShardCount && all.Distinct().Count() == applications.Count);
        system.Tell($"the leaders of {keyspace.Group} are in {string.Join(", ", leaders)}");
    }

    private async Task<KeyspaceDescriptor> DescribeKeyspaceAsync()
    {
        var keyspaces = await Until.SeenAsync("the ring answers", () => Client.ListKeyspacesAsync(), static all => all is not null);
        return keyspaces!.Single(static keyspace => keyspace.Name == Keyspace);
    }

    private async Task<string[]> FindLeadersAsync(string replicaPrefix)
    {
        var replicas = await Client.GetStatusAsync();
        var leaders = replicas.Where(one => one.Role == "Leader" && one.Replica.StartsWith(replicaPrefix, StringComparison.Ordinal));
        return [.. leaders.Select(static leader => leader.Leader!.Value.Value)];
    }
}
