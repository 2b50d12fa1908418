using System.Collections.Immutable;
using MultiDc.Ring;

namespace MultiDc.Simulation.Availability;

/// <summary>Where the replicas of each shard are.</summary>
internal enum ReplicaShape
{
    Three,
    TwoAndWitness,
    FiveInThreeDatacenters,
    FiveDatacenters,
}

/// <summary>What decides where leaders are.</summary>
internal enum Placement
{
    Auto,
    Spread,
    Stay,
    Preferred,
}

/// <summary>The deployment of a run. Leaders begin in dc1, which is also the preferred datacenter if there is one.</summary>
internal sealed record Layout(ReplicaShape Shape, Placement Placement, int SilosPerDatacenter, int Rotation)
{
    // Datacenters lie on a line, so that the first three have round trips of 30, 40 and 70 ms.
    private static readonly int[] Positions = [30, 0, 70, 15, 55];

    public ImmutableArray<DatacenterId> Datacenters { get; } =
        [.. Enumerable.Range(0, Shape == ReplicaShape.FiveDatacenters ? 5 : 3).Select(DatacenterAt)];

    public bool IsStretched { get; init; }

    public bool HasPostgres { get; init; }

    public bool HasLeaderLeases { get; init; }

    public bool HasFollowerCommits { get; init; }

    public bool HasTransactions { get; init; }

    /// <summary>If set, any two datacenters have this round trip.</summary>
    public TimeSpan? UniformRoundTrip { get; init; }

    public IEnumerable<string> Features => new[]
    {
        $"{Shape}", $"{Placement}", SilosPerDatacenter > 1 ? "SeveralSilos" : null, IsStretched ? "Stretched" : null,
        HasPostgres ? "Postgres" : null, HasLeaderLeases ? "LeaderLeases" : null, HasFollowerCommits ? "FollowerCommits" : null,
    }.OfType<string>();

    public static DatacenterId DatacenterAt(int site) => new($"dc{site + 1}");

    public static Layout Draw(RunRandom random)
    {
        var shape = random.OneIn(2) ? ReplicaShape.Three : random.Pick(Enum.GetValues<ReplicaShape>());
        var hasSeveralSilos = shape == ReplicaShape.FiveInThreeDatacenters || (shape != ReplicaShape.FiveDatacenters && random.OneIn(6));
        return new(shape, random.Pick(Enum.GetValues<Placement>()), hasSeveralSilos ? 2 : 1, random.Next(3))
        {
            IsStretched = random.OneIn(5),
            HasPostgres = random.OneIn(4),
            HasLeaderLeases = random.OneIn(4),
            HasFollowerCommits = random.OneIn(4),
        };
    }

    public TimeSpan RoundTrip(int from, int to) => from != to && UniformRoundTrip is { } uniform
        ? uniform
        : TimeSpan.FromMilliseconds(Math.Max(0.4, Math.Abs(PositionOf(from) - PositionOf(to))));

    public KeyspaceDescriptor Keyspace(string name, int shards) =>
        new(name, shards, Datacenters, Shape == ReplicaShape.TwoAndWitness ? [Datacenters[2]] : [])
        {
            Replicas = Shape == ReplicaShape.FiveInThreeDatacenters ? [2, 2, 1] : [],
            PreferredLeaders = Placement == Placement.Preferred ? [Datacenters[0]] : [],
            HasFollowerCommits = HasFollowerCommits,
            HasTransactions = HasTransactions,
            LeaderPolicy = Placement switch
            {
                Placement.Spread => LeaderPolicy.Spread,
                Placement.Stay => LeaderPolicy.Stay,
                _ => LeaderPolicy.Auto,
            },
        };

    public override string ToString() => string.Join(' ', Features);

    private int PositionOf(int site) => Positions[(site + Rotation) % Datacenters.Length];
}
