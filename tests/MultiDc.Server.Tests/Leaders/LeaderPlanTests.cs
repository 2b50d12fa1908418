using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Leaders;
using MultiDc.Server.Serving;

namespace MultiDc.Server.Tests.Leaders;

/// <summary>Rounds of 15 s on a fake clock. Every move succeeds. No distances are reported.</summary>
public sealed class LeaderPlanTests
{
    private static readonly DatacenterId[] All = [new("a"), new("b"), new("c")];

    private readonly List<KeyspaceDescriptor> keyspaces = [];
    private readonly Dictionary<ShardId, DatacenterId> leaders = [];
    private LeaderPlan plan = new();
    private DatacenterId[] up = All;
    private TimeSpan now;

    private int[] Shares => [.. All.Select(one => leaders.Values.Count(one.Equals))];

    [Fact]
    public void A_one_sided_load_gathers_the_leaders_after_a_minute_and_they_stay_while_it_rests()
    {
        Add("aaabbbcc");
        Assert.Equal(0, Run(3, 50, 200, 50));
        Assert.Equal(5, Run(1, 50, 200, 50));
        Assert.Equal(0, Run(100));
        Assert.Equal([0, 8, 0], Shares);
    }

    [Theory]
    [InlineData(2, 5)]
    [InlineData(2, 60)]
    [InlineData(3, 60)]
    public void Without_distances_equal_loads_move_none_in_a_day(int datacenters, int requestsOfRound)
    {
        Add("aaabbbcc");
        var random = new Random(1);
        for (var round = 0; round < 24 * 60 * 4; round++)
        {
            var origins = random.GetItems(All.AsSpan(0, datacenters), requestsOfRound);
            Assert.Equal(0, Run(1, [.. All.Select(one => origins.Count(one.Equals))]));
        }
    }

    [Fact]
    public void Leaders_rest_for_ten_minutes_and_stay_gathered_when_the_load_evens_out()
    {
        Add("aaabbbcc");
        Run(4, 100);
        Assert.Equal(0, Run(39, 0, 100));
        Assert.Equal(8, Run(1, 0, 100));
        Assert.Equal(0, Run(100, 40, 60));
        Assert.Equal(0, Run(100, 50, 50));
    }

    [Fact]
    public void A_returned_datacenter_gets_its_share_after_a_minute_also_of_keyspaces_with_one_shard()
    {
        Add("aaaaaabb");
        Array.ForEach(["a", "a", "a", "a", "a", "a"], one => Add(one));
        up = All[..2];
        Run(10);
        Assert.Equal([7, 7, 0], Shares);
        up = All;
        Assert.Equal(0, Run(3));
        Run(2);
        Assert.Equal([4, 5, 5], Shares.Order());
        Assert.Equal(0, Run(100));
    }

    [Fact]
    public void After_the_loss_of_their_datacenter_they_follow_the_load_without_a_rest()
    {
        Add("abc");
        Run(4, 100);
        up = All[1..];
        leaders.Keys.ToList().ForEach(shard => leaders[shard] = All[1]);
        Run(4, 0, 0, 100);
        Assert.Equal([0, 0, 3], Shares);
    }

    [Fact]
    public void A_new_plan_leaves_gathered_leaders_with_their_load()
    {
        Add("abc");
        Run(4, 100);
        plan = new();
        Assert.Equal(0, Run(1) + Run(100, 5));
    }

    [Fact]
    public void Requests_of_unknown_origin_are_no_reason_to_come_and_none_to_leave()
    {
        Add("abc");
        Assert.Equal(0, Run(10, 100, 0, 0, 100));
        Assert.Equal(2, Run(4, 100));
        Assert.Equal(0, Run(100, 10, 10, 0, 100));
    }

    [Theory]
    [InlineData(null, 3)]
    [InlineData(LeaderPolicy.Stay, 3)]
    [InlineData(LeaderPolicy.Spread, 1)]
    public void Other_policies_ignore_the_load(LeaderPolicy? policy, int left)
    {
        Add("aaa", policy);
        Run(10, 0, 100);
        Assert.Equal(left, Shares[0]);
    }

    [Fact]
    public void A_witness_gets_none()
    {
        Add("aaaa");
        keyspaces[0] = keyspaces[0] with { Witnesses = [All[2]] };
        Run(10, 0, 0, 100);
        Assert.Equal([2, 2, 0], Shares);
    }

    [Fact]
    public void Callers_cannot_make_counts_without_end()
    {
        var counts = new OriginCounts();
        for (var origin = 1u; origin <= OriginCounts.MaxCounts + 10; origin++)
        {
            counts.Add("k", origin, 1);
        }

        Assert.Equal(10, Assert.Single(counts.Take(), static one => one.Origin == RequestOrigin.Unknown).Requests);
        Assert.Empty(counts.Take());
    }

    /// <summary>Other releases read these.</summary>
    [Fact]
    public void Policies_and_origins_are_written_as_ever()
    {
        var ring = RingSnapshot.Empty.WithKeyspace(new("k", 1, [All[0]])).WithChange("k", new() { LeaderPolicy = LeaderPolicy.Spread });
        var stored = RingSnapshotJson.Serialize(ring);
        Assert.Equal(
            """{"format":10,"version":2,"members":[],"keyspaces":[{"name":"k","shardCount":1,"datacenters":["a"],"""
                + "\"leaderPolicy\":\"spread\"}]}",
            System.Text.Encoding.UTF8.GetString(stored));
        Assert.Equal(LeaderPolicy.Spread, RingSnapshotJson.Deserialize(stored).Keyspaces[0].LeaderPolicy);
        Assert.Equal(0x550D7457u, RequestOrigin.Of(All[0]));
    }

    private void Add(string places, LeaderPolicy? policy = LeaderPolicy.Auto)
    {
        keyspaces.Add(new($"k{keyspaces.Count}", places.Length, [.. All]) { LeaderPolicy = policy });
        places.Index().ToList().ForEach(at => leaders[keyspaces[^1].ShardAt(at.Index)] = new($"{at.Item}"));
    }

    // The requests of each round come from a, b, c and an unknown origin. Returns the number of moves.
    private int Run(int rounds, params int[] requests) => Enumerable.Range(0, rounds).Sum(_ =>
    {
        var counts = requests.Select((count, at) => new OriginCount("k0", RequestOrigin.Of(All.ElementAtOrDefault(at)), count));
        var moves = plan.Next(
            new(keyspaces, up, [.. leaders.Select(static at => new ReplicaAddress(at.Key, at.Value))], [.. counts], []),
            now += TimeSpan.FromSeconds(15));
        moves.ForEach(move => leaders[move.Leader.Shard] = move.To);
        return moves.Count;
    });
}
