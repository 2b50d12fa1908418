using MultiDc.Linearizability;
using MultiDc.Trials.Drills;

namespace MultiDc.Host.Tests.Drills;

/// <summary>What a drill makes of a history and of the replicas' own accounts.</summary>
public sealed class DrillFiguresTests
{
    private const long Second = 1_000_000_000;

    [Fact]
    public void A_pause_is_the_longest_time_between_answers_after_the_fault_began()
    {
        var pauses = new Pauses([Put(1), Put(9), Put(10), Put(13), Put(14), Put(30)], 1, static _ => true);
        Assert.Equal(3, pauses.Longest([0], 10 * Second, 14 * Second).TotalSeconds);

        // Silence before the fault is the load's, and one that lasts to the end counts.
        Assert.Equal(1, pauses.Longest([0], 8 * Second, 10 * Second).TotalSeconds);
        Assert.Equal(6, pauses.Longest([0], 13 * Second, 20 * Second).TotalSeconds);
        Assert.Equal(0, pauses.Longest([], 0, 20 * Second).TotalSeconds);
    }

    [Fact]
    public void The_worst_shard_counts_and_only_answers_that_are_asked_for()
    {
        string KeyOf(int shard) => Enumerable.Range(0, 1_000).Select(static i => $"k{i}").First(key => Pauses.ShardOf(key, 2) == shard);
        Operation[] history = [.. Enumerable.Range(1, 10).Select(at => Put(at, KeyOf(0))), Put(1, KeyOf(1)), Put(8, KeyOf(1)), Put(5, KeyOf(1)) with { Result = OperationResult.Fail }];
        Assert.Equal(7, new Pauses(history, 2, static _ => true).Longest([0, 1], Second, 10 * Second).TotalSeconds);
        Assert.Equal(9, new Pauses(history, 2, static o => o.Kind == OperationKind.Get).Longest([0], Second, 10 * Second).TotalSeconds);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(32)]
    public void A_worker_asks_every_shard_before_it_asks_one_again(int shards)
    {
        var (keys, random) = (new DrillKeys("drill", shards), new Raft.SeededRandomSource(7));
        var asked = Enumerable.Range(3, 5 * shards).Select(turn => keys.Choose(turn, random)).ToArray();
        Assert.All(asked.Chunk(shards), turns => Assert.Equal(shards, turns.Select(key => Pauses.ShardOf(key, shards)).Distinct().Count()));
        Assert.Empty(asked.Except(keys.Hot).Except(keys.Cold));
    }

    [Fact]
    public void Stale_reads_are_counted_by_whose_replica_served_them_also_after_they_were_written_down()
    {
        var served = new StaleReads();
        foreach (var (at, isHome) in new[] { (1, true), (9, true), (10, false), (13, true), (14, false), (30, true) })
        {
            served.Add(at * Second, isHome);
        }

        var file = Path.GetTempFileName();
        try
        {
            served.Write(file);
            var read = StaleReads.Read(file);
            Assert.Equal(served.Served, read.Served);
            Assert.Equal((3, 1), read.CountBetween(9 * Second, 14 * Second));
            Assert.Equal(3, read.LongestPause(9 * Second, 14 * Second).TotalSeconds);
            Assert.Equal(16, read.LongestPause(14 * Second, 30 * Second).TotalSeconds);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void What_the_next_fault_causes_is_no_healing_of_the_one_before()
    {
        var text = Report(
            DrillKind.Flapping,
            [new("first", "a", [0], 5 * Second, 10 * Second), new("second", "a", [0], 14 * Second, 20 * Second)]);
        Assert.Contains("first: writes paused 1.00 s, reads 5.00 s; after healing writes 1.00 s", text);
        Assert.Contains("second: writes paused 6.00 s, reads 6.00 s; after healing writes 5.00 s", text);
    }

    [Fact]
    public void A_witness_that_was_lost_has_no_clients_whose_reads_could_pause()
    {
        var text = Report(DrillKind.WitnessLoss, [new("the witness dies", "w", [0], 5 * Second, 10 * Second)]);
        Assert.Contains("the witness dies: writes paused 1.00 s", text);
        Assert.Contains("stale reads  in the datacenter that was hit: paused p50 0.00 s", text);
    }

    private static string Report(DrillKind kind, MadeFault[] faults)
    {
        using var text = new StringWriter();
        new FaultReport
        {
            Kind = kind,
            Datacenters = ["a"],
            History = [.. Enumerable.Range(1, 14).Concat([20, 21, 22, 23, 24, 29]).Select(static at => Put(at))],
            StaleReads = new Dictionary<string, StaleReads> { ["a"] = new() },
            ReadFrom = 60 * Second,
            Faults = faults,
            Restarted = [],
            Refills = [],
            Shards = 1,
            Elections = 0,
            LeaderOf = new Dictionary<int, string>(),
            LongestOverrun = TimeSpan.Zero,
            NearestRoundTripMs = new Dictionary<string, double>(),
        }.Write(text);
        return text.ToString();
    }

    [Fact]
    public void A_system_is_whole_when_every_replica_runs_follows_and_has_caught_up()
    {
        string[] whole = [Replica("dc1", "Leader", 3, 500), Replica("dc2", "Follower", 3, 490), Replica("dc3", "Follower", 3, 480)];
        var view = View(whole);
        Assert.True(view.IsWhole(3));
        Assert.Equal("dc1", view.Leading(["dc1", "dc2", "dc3"]));
        Assert.Equal("dc1-a", view.LeadingSilo("dc1").Silo);
        Assert.Equal(3UL, view.Terms);
        Assert.Equal([0], view.On("dc1-a"));
        Assert.False(ReplicaView.Parse("").IsWhole(3));
        Assert.False(View(whole[..2]).IsWhole(3));
        Assert.False(View([.. whole[..2], Replica("dc3", "Follower", 3, 400)]).IsWhole(3));
        Assert.False(View([.. whole[..2], Replica("dc3", "Follower", 3, 500, "unreachable")]).IsWhole(3));

        // The ring's replicas count as well: with too few of them no lost store is replaced.
        Assert.False(ReplicaView.Parse(string.Join('\n', [Ring, .. whole, .. RingReplicas[..2]])).IsWhole(3));
        Assert.False(ReplicaView.Parse(string.Join('\n', [Ring, .. whole, .. RingReplicas[..2], Replica("dc3", "Follower", 1, 500, "joining", "multidc.ring/0")])).IsWhole(3));

        // A deposed leader that does not know it yet does not count.
        Assert.Equal("dc3", View([.. whole[..2], Replica("dc3", "Leader", 4, 500)]).LeaderOf[0]);
    }

    [Fact]
    public void Only_acceptors_of_the_drills_own_registers_count_and_only_while_they_run()
    {
        var view = View([
            Replica("dc1", "Leader", 1, 500, shard: "multidc.acceptor.1~17/0"),
            Replica("dc2", "Leader", 1, 500, "presenting", "multidc.acceptor.2~17/0"),
            Replica("dc3", "Leader", 1, 500, shard: "multidc.acceptor.3~117/0"),
            Replica("dc3", "Leader", 1, 500, shard: "orders~17/0"),
        ]);
        Assert.Equal([KeyValuePair.Create("dc1", "dc1-a")], view.AcceptorsOf(17));
    }

    [Fact]
    public void The_longest_operation_is_one_of_the_clients_that_were_not_hit()
    {
        const int Hit = 10_000_001;
        Operation[] history =
        [
            Put(5, "before") with { Start = 0 },
            Put(12, "shared") with { Start = 9 * Second },
            Put(19, "shared") with { Start = 11 * Second, Client = Hit },
            Put(16, "alone") with { Start = 14 * Second },
            Put(17, "alone") with { Start = 16 * Second, Client = 2, Result = OperationResult.Fail },
        ];
        Assert.Equal(
            new(3, 1, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(2)),
            OperationTimes.Of(history, without: 1, 10 * Second, 20 * Second));

        // An unknown outcome must not look quick.
        Operation[] unknown = [Put(15) with { Result = OperationResult.Unknown, End = null }];
        Assert.Equal(DrillWorkload.Timeout, OperationTimes.Of(unknown, without: 1, 10 * Second, 20 * Second).Longest);
    }

    private static string[] RingReplicas => [.. new[] { "dc1", "dc2", "dc3" }.Select(static dc => Replica(dc, "Follower", 1, 500, shard: "multidc.ring/0"))];

    private static ReplicaView View(IEnumerable<string> replicas) => ReplicaView.Parse(string.Join('\n', [Ring, .. RingReplicas, .. replicas]));

    private const string Ring = """{"type":"ring","version":2,"members":[],"keyspaces":[{"name":"default","shardCount":1,"datacenters":["dc1","dc2","dc3"]}]}""";

    private static string Replica(string datacenter, string role, int term, int applied, string state = "running", string shard = "default/0") =>
        $$"""{"type":"replica","replica":"{{shard}}@{{datacenter}}","silo":"{{datacenter}}-a","state":"{{state}}","detail":"","role":"{{role}}","term":{{term}},"leader":"dc1","commitIndex":500,"appliedIndex":{{applied}},"lastIndex":500,"epoch":1}""";

    private static Operation Put(long atSeconds, string key = "k0") => new()
    {
        Client = 1, Kind = OperationKind.Put, Key = key, Value = "v", Start = (atSeconds * Second) - 1, End = atSeconds * Second, Result = OperationResult.Ok,
    };
}
