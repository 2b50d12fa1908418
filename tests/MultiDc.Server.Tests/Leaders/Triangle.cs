using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Leaders;

namespace MultiDc.Server.Tests.Leaders;

/// <summary>The datacenters a, b and c, with round trips in milliseconds. Rounds take 15 s on a fake clock. Every move succeeds.</summary>
internal sealed class Triangle(double ab, double ac, double bc, int seed = 1)
{
    public const int Minute = 4;
    public const int Hour = 60 * Minute;

    public static readonly DatacenterId[] All = [new("a"), new("b"), new("c")];

    private readonly Random random = new(seed);
    private readonly Dictionary<ShardId, DatacenterId> leaders = [];
    private TimeSpan now;

    public List<KeyspaceDescriptor> Keyspaces { get; } = [];

    public LeaderPlan Plan { get; set; } = new();

    public double[] Sides { get; set; } = [ab, ac, bc];

    public DatacenterId[] Up { get; set; } = All;

    public DatacenterId[] Degraded { get; set; } = [];

    /// <summary>The datacenters that report distances.</summary>
    public DatacenterId[] Measuring { get; set; } = All;

    /// <summary>The requests of a, b, c and an unknown origin in a round. Null: each datacenter has a caller that never pauses.</summary>
    public int[]? Requests { get; set; }

    /// <summary>True if the callers that never pause are answered by their own followers.</summary>
    public bool FollowersAnswer { get; init; }

    /// <summary>The share by which round trips and request counts vary.</summary>
    public double Jitter { get; init; }

    /// <summary>The longest time that a busy machine adds to a ping.</summary>
    public double NoiseMs { get; init; }

    /// <summary>A letter for the leader of each shard.</summary>
    public string Places => string.Concat(leaders.Values);

    public Triangle With(string places, Func<KeyspaceDescriptor, KeyspaceDescriptor>? change = null)
    {
        var keyspace = new KeyspaceDescriptor($"k{Keyspaces.Count}", places.Length, [.. All]) { LeaderPolicy = LeaderPolicy.Auto };
        Keyspaces.Add(change?.Invoke(keyspace) ?? keyspace);
        Elect(places);
        return this;
    }

    /// <summary>Places the leaders of the last keyspace.</summary>
    public void Elect(string places) => places.Index().ToList().ForEach(at => leaders[Keyspaces[^1].ShardAt(at.Index)] = new($"{at.Item}"));

    /// <summary>Returns the number of moves.</summary>
    public int Run(int rounds) => Enumerable.Range(0, rounds).Sum(_ =>
    {
        var trips = Measuring.Intersect(Up).SelectMany(one => Up.Except([one]), Measure);
        var seen = leaders.Where(at => Up.Contains(at.Value)).Select(static at => new ReplicaAddress(at.Key, at.Value));
        now += TimeSpan.FromSeconds(15);
        var moves = Plan.Next(new(Keyspaces, Up, [.. seen], [.. Keyspaces.SelectMany(CountsOf)], [.. trips]) { Degraded = Degraded }, now);
        moves.ForEach(move => leaders[move.Leader.Shard] = move.To);
        return moves.Count;
    });

    private IEnumerable<OriginCount> CountsOf(KeyspaceDescriptor keyspace) => (Requests ?? All.Select(RequestsOfCaller))
        .Select((count, at) => new OriginCount(keyspace.Group, RequestOrigin.Of(All.ElementAtOrDefault(at)), (long)Vary(count)));

    private int RequestsOfCaller(DatacenterId caller) => (int)(15_000 / leaders.Values.Average(at => LatencyOf(caller, at)));

    private double LatencyOf(DatacenterId caller, DatacenterId leader) =>
        Between(caller, leader) + (FollowersAnswer && caller != leader ? 0 : All.Except([leader]).Min(other => Between(leader, other)));

    // A silo reports the shortest of its pings.
    private MeasuredTrip Measure(DatacenterId one, DatacenterId other) => new(
        one, other, TimeSpan.FromMilliseconds(Vary(Between(one, other)) + Enumerable.Range(0, 15).Min(_ => random.NextDouble() * NoiseMs)));

    private double Between(DatacenterId one, DatacenterId other) =>
        one == other ? 0 : Sides[Array.IndexOf(All, one) + Array.IndexOf(All, other) - 1];

    private double Vary(double value) => value * (1 + (Jitter * ((2 * random.NextDouble()) - 1)));
}
