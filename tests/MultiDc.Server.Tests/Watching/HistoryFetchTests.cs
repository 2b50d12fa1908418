using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Serving;
using MultiDc.Server.Tests.Replication;

namespace MultiDc.Server.Tests.Watching;

/// <summary>Whom a replica asks for its watch history, and what watchers and operators see meanwhile.</summary>
public sealed class HistoryFetchTests
{
    private const int Puts = 80;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void A_replica_asks_the_next_peer_if_the_nearest_has_less()
    {
        using var group = new PumpGroup(options: new() { HistoryPageBytes = 2_000 });
        var session = group.OpenSession(group.ElectLeader());
        Put(group, session, 1, Puts / 2);
        Restart(group, group.Replicas[1], calls: null);
        Put(group, session, (Puts / 2) + 1, Puts);

        var calls = new Calls(group);
        Restart(group, group.Replicas[0], calls);

        Assert.Equal(["b", "c"], calls.Asked.Distinct());
        RequireAllPuts(group, group.Replicas[0]);
    }

    [Fact]
    public void A_new_shard_asks_nobody_and_a_shard_without_changes_asks_once()
    {
        using var group = new PumpGroup();
        var calls = new Calls(group);
        PumpGroup.Stop(group.Replicas[0]);
        group.Replicas[0].HistoryCalls = calls;
        group.Start(group.Replicas[0]);
        group.OpenSession(group.ElectLeader());
        group.Tick(5);
        Assert.Empty(calls.Asked);

        Restart(group, group.Replicas[0], calls);
        Assert.Equal(["b"], calls.Asked);
    }

    [Fact]
    public void A_witness_neither_asks_nor_is_asked_nor_claims_to_know_changes()
    {
        using var group = Written(new(witnesses: 1));
        var witness = group.Replicas[2];
        var applied = witness.Pump!.History.UpTo;
        Assert.Equal(OlderChanges.None, witness.Pump.HistoryFetcher.Answer(new(null!, applied, 1_000)));

        var calls = new Calls(group);
        Restart(group, witness, calls);
        Restart(group, group.Replicas[1], calls: null);
        Restart(group, group.Replicas[0], calls);

        Assert.Equal(["b"], calls.Asked);
        Assert.NotNull(Watch(group, group.Replicas[0]).CompactedTo);
    }

    [Fact]
    public void A_replica_fetches_what_its_snapshot_did_not_bring()
    {
        using var group = new PumpGroup(options: new() { CompactAfterBytes = 3_000, KeepEntries = 4, SnapshotHistoryBytes = 1_000 });
        var lagging = group.Replicas[0];
        PumpGroup.Stop(lagging);
        var session = group.OpenSession(group.ElectLeader());
        group.Tick(30);
        Put(group, session, 1, Puts);

        lagging.HistoryCalls = new Calls(group);
        group.Start(lagging);
        group.Tick(15);

        Assert.Contains(group.Network.Sent, static parcel => parcel.Chunk is not null);
        RequireAllPuts(group, lagging);
    }

    [Fact]
    public void A_watcher_is_asked_to_retry_until_the_peers_answer()
    {
        using var group = Written(new());
        var replica = group.Replicas[0];
        var calls = new Calls(group) { AreFailing = true };
        Restart(group, replica, calls);
        Pass(group, replica, HistoryFetchPlan.Patience / 2);

        Assert.True(replica.Pump!.HistoryFetcher.IsAwaited);
        Assert.True(Watch(group, replica) is { CompactedTo: null, IsFetchingHistory: true, Rejection.Reason: RejectionReason.NotReady });

        calls.AreFailing = false;
        Pass(group, replica, 3 * Second);
        Assert.False(replica.Pump.HistoryFetcher.IsAwaited);
        RequireAllPuts(group, replica);
    }

    [Fact]
    public void A_fetch_is_abandoned_if_no_peer_answers()
    {
        using var group = Written(new());
        var replica = group.Replicas[0];
        Restart(group, replica, new(group) { AreFailing = true });
        Pass(group, replica, HistoryFetchPlan.Patience + (3 * Second));

        Assert.False(replica.Pump!.HistoryFetcher.IsAwaited);
        Assert.NotNull(Watch(group, replica).CompactedTo);
    }

    [Fact]
    public void The_verdict_waits_thirty_seconds_for_a_slow_fetch_which_then_continues()
    {
        using var group = Written(new());
        var replica = group.Replicas[0];
        var network = new TaskCompletionSource();
        Restart(group, replica, new(group) { Network = network.Task });
        Pass(group, replica, 29 * Second);
        Assert.True(replica.Pump!.HistoryFetcher.IsAwaited);

        var isReported = false;
        replica.Pump.WhenStatusChanges(() => isReported = true);
        Pass(group, replica, Second);
        Assert.True(isReported);
        Assert.False(replica.Pump.HistoryFetcher.IsAwaited);
        Assert.True(Watch(group, replica).IsFetchingHistory);

        network.SetResult();
        group.Run();
        RequireAllPuts(group, replica);
    }

    [Fact]
    public void A_paused_process_tries_again_before_it_abandons_its_fetch()
    {
        var plan = new HistoryFetchPlan();
        ReplicaId[] peers = [new(1)];
        var ask = Assert.IsType<FetchStep.Ask>(plan.Next(peers, TimeSpan.Zero));
        plan.Hear(ask, new(5), null, TimeSpan.FromHours(1));
        Assert.IsType<FetchStep.Wait>(plan.Next(peers, TimeSpan.FromHours(1)));
        Assert.Equal(ask, plan.Next(peers, TimeSpan.FromHours(1)));
    }

    private static PumpGroup Written(PumpGroup group)
    {
        Put(group, group.OpenSession(group.ElectLeader()), 1, Puts);
        return group;
    }

    private static void Put(PumpGroup group, SessionId session, ulong first, ulong last)
    {
        for (var i = first; i <= last; i++)
        {
            Assert.IsType<Applied>(group.Put(group.Leader, session, i, $"k{i}", new string('x', 100)));
        }

        group.Tick(5);
    }

    private static void Restart(PumpGroup group, Replica replica, Calls? calls)
    {
        PumpGroup.Stop(replica);
        replica.HistoryCalls = calls;
        group.Start(replica);
        group.ElectLeader();
        group.Tick(5);
    }

    private static void Pass(PumpGroup group, Replica replica, TimeSpan time)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += Second / 10)
        {
            replica.Time.Advance(Second / 10);
            group.Run();
        }
    }

    private static WatchReply Watch(PumpGroup group, Replica at)
    {
        var freshness = new StateFreshness(static _ => Task.FromResult<LogIndex?>(null), static _ => Task.FromResult(false), at.Time);
        return PumpGroup.Done(new ReplicaWatches(at.Address, at.Pump!, freshness, at.Time, group.Metrics)
            .WatchAsync(new(WatchFilter.Prefix(default), new(0), 1_000_000, Second, TimeSpan.Zero, Second)));
    }

    private static void RequireAllPuts(PumpGroup group, Replica at) => Assert.Equal(
        Enumerable.Range(1, Puts).Select(static i => $"k{i}"),
        Watch(group, at).Revisions.SelectMany(static revision => revision.Events).Select(static change => change.KeyText()));

    /// <summary>Datacenters are the farther away, the later their names come in the alphabet.</summary>
    private sealed class Calls(PumpGroup group) : IHistoryCalls
    {
        public List<string> Asked { get; } = [];

        public bool AreFailing { get; set; }

        public Task Network { get; init; } = Task.CompletedTask;

        public TimeSpan DistanceTo(DatacenterId datacenter) => TimeSpan.FromMilliseconds(datacenter.Value[0]);

        public async Task<OlderChanges?> AskAsync(ReplicaAddress peer, OlderChangesRequest request, CancellationToken stop)
        {
            Asked.Add(peer.Datacenter.Value);
            await Network.WaitAsync(stop);
            return AreFailing ? throw new TimeoutException() : group[peer.Place].Pump?.HistoryFetcher.Answer(request);
        }
    }
}
