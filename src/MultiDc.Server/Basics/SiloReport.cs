using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>What a replica does now.</summary>
/// <param name="Group">The name of its keyspace's shards.</param>
/// <param name="Shard">The number of its shard.</param>
/// <param name="Ordinal">Its number in its datacenter.</param>
/// <param name="Part">Its part in the group.</param>
/// <param name="Term">Its Raft term.</param>
/// <param name="Commit">Its commit index.</param>
/// <param name="Applied">Its applied index.</param>
/// <param name="Voters">If it leads: the number of voters.</param>
/// <param name="FormerVoters">If it leads while the members change: the number of voters before the change. Otherwise 0.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaReport")]
internal readonly record struct ReplicaReport(
    [property: Id(0)] string Group, [property: Id(1)] int Shard, [property: Id(2)] int Ordinal, [property: Id(3)] GroupPart Part,
    [property: Id(4)] ulong Term, [property: Id(5)] ulong Commit, [property: Id(6)] ulong Applied, [property: Id(7)] int Voters,
    [property: Id(8)] int FormerVoters)
{
    /// <summary>If it leads: the bytes of the shard's keys and values. Null if they are not counted.</summary>
    [Id(9)]
    public long? Bytes { get; init; }

    /// <summary>If it leads: the replicas that are behind. Null if none is.</summary>
    [Id(10)]
    public Grains.ReplicaCatchUp[]? CatchUps { get; init; }

    /// <summary>What tells it from the others of its silo.</summary>
    public (string Group, int Shard, int Ordinal) Key => (Group, Shard, Ordinal);
}

/// <summary>What a replica is in its group. A replica can be several of these.</summary>
[Flags]
internal enum GroupPart
{
    /// <summary>It is no member, or gets the log without a vote.</summary>
    None = 0,

    /// <summary>It leads.</summary>
    Leader = 1,

    /// <summary>It has a vote.</summary>
    Voter = 2,

    /// <summary>It had a vote before the change of members that is under way.</summary>
    FormerVoter = 4,

    /// <summary>It votes, and holds no data.</summary>
    Witness = 8,

    /// <summary>It knows a leader.</summary>
    HasLeader = 16,

    /// <summary>It answers as an acceptor of registers. It has no other part then.</summary>
    Acceptor = 32,

    /// <summary>It is fetching its watch history, so the others should not be stopped yet. Since release 0.6.0.</summary>
    FetchesHistory = 64,
}

/// <summary>What a silo tells about itself.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Changes">The replicas that run on it.</param>
/// <param name="Reads">The reads that its leaders have answered since it started, by <see cref="DurationBuckets"/>.</param>
/// <param name="Writes">The same for writes.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloReport")]
internal sealed record SiloReport(
    [property: Id(0)] string Name, [property: Id(1)] ReplicaChanges Changes, [property: Id(2)] ImmutableArray<long> Reads,
    [property: Id(3)] ImmutableArray<long> Writes)
{
    /// <summary>The replicas that run on it.</summary>
    public ImmutableArray<ReplicaReport> Replicas => Changes.Replicas;

    /// <summary>What is wrong with it, in words for operators. Null if nothing is.</summary>
    [Id(4)]
    public string? Problem { get; init; }

    /// <summary>Its process.</summary>
    [Id(5)]
    public SiloDetails? Details { get; init; }

    /// <summary>Null if it takes no part in backups.</summary>
    [Id(6)]
    public BackupStatus? Backups { get; init; }

    /// <summary>How far it is from the other datacenters.</summary>
    [Id(7)]
    public DistanceReport[]? LeastRoundTrips { get; init; }

    /// <summary>The verdicts on this silo and on those that it pings.</summary>
    [Id(8)]
    public Degradation[]? Verdicts { get; init; }

    /// <summary>True if it accepts no leaders, because it is degraded or recovering.</summary>
    [Id(9)]
    public bool RefusesLeaders { get; init; }

    /// <summary>Its links that would not survive a restart. Null if there are none.</summary>
    [Id(10)]
    public Grains.LinkProblem[]? LinkProblems { get; init; }

    /// <summary>True if it is degraded, and the leaders of its shards know that.</summary>
    /// <param name="datacenter">Its datacenter.</param>
    public bool IsAvoided(DatacenterId datacenter) =>
        RefusesLeaders && (Verdicts ?? []).Any(verdict => verdict.IsAbout(datacenter, Name) && !verdict.IsRecovering);
}

/// <summary>The shortest recent round trip from a silo to a datacenter, which is named by its <see cref="Grains.RequestOrigin"/>.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.DistanceReport")]
internal readonly record struct DistanceReport([property: Id(0)] uint To, [property: Id(1)] TimeSpan RoundTrip);

/// <summary>How many requests a silo's leaders of a keyspace have answered to one <see cref="Grains.RequestOrigin"/>.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.OriginCount")]
internal readonly record struct OriginCount([property: Id(0)] string Group, [property: Id(1)] uint Origin, [property: Id(2)] long Requests);

/// <summary>A silo's process. Times are Unix milliseconds.</summary>
/// <param name="Release">The release of its program.</param>
/// <param name="Address">Its address and port for other silos.</param>
/// <param name="Console">The address of its console. Null if it has none that others can reach.</param>
/// <param name="StartedMs">When it started.</param>
/// <param name="HeapBytes">The objects in its heap.</param>
/// <param name="HeapLimitBytes">The most that the heap can have.</param>
/// <param name="ResidentBytes">All its memory.</param>
/// <param name="DiskFreeBytes">The free space on the disk of its embedded store.</param>
/// <param name="DiskTotalBytes">The size of that disk.</param>
/// <param name="CertificateEndMs">When its certificate ends.</param>
/// <param name="AuthorityEndMs">When the certificate of its authority ends.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloDetails")]
internal sealed record SiloDetails(
    [property: Id(0)] string Release, [property: Id(1)] string Address, [property: Id(2)] string? Console, [property: Id(3)] long StartedMs,
    [property: Id(4)] long HeapBytes, [property: Id(5)] long HeapLimitBytes, [property: Id(6)] long ResidentBytes,
    [property: Id(7)] long? DiskFreeBytes, [property: Id(8)] long? DiskTotalBytes, [property: Id(9)] long? CertificateEndMs,
    [property: Id(10)] long? AuthorityEndMs);

/// <summary>What a datacenter tells about itself.</summary>
/// <param name="Silos">Its silos that answer.</param>
/// <param name="Links">How one of them reaches the other datacenters.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.DatacenterReport")]
internal sealed record DatacenterReport(
    [property: Id(0)] ImmutableArray<SiloReport> Silos, [property: Id(1)] ImmutableArray<LinkState> Links)
{
    /// <summary>The same with all replicas of each silo.</summary>
    /// <param name="before">The last report that the caller had. Null: none.</param>
    public DatacenterReport After(DatacenterReport? before)
    {
        return this with { Silos = [.. Silos.Select(silo => silo with { Changes = silo.Changes.After(Find(silo)?.Changes) })] };

        SiloReport? Find(SiloReport silo) => before?.Silos.FirstOrDefault(one => one.Changes.Mark.Process == silo.Changes.Mark.Process);
    }

    /// <summary>The replicas that move between its silos.</summary>
    [Id(2)]
    public ImmutableArray<Grains.ReplicaMove> Moves { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>The silos that all replicas shall leave.</summary>
    [Id(3)]
    public ImmutableArray<string> Leaving { get => field.IsDefault ? [] : field; init; } = [];
}

/// <summary>How a silo reaches another datacenter.</summary>
/// <param name="To">The datacenter.</param>
/// <param name="IsUp">True if it has answered recently.</param>
/// <param name="RoundTrip">The round trip. Null if it is not measured.</param>
/// <param name="Trouble">Why it does not answer. Null while it does, or if that is not known.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LinkState")]
internal sealed record LinkState(
    [property: Id(0)] DatacenterId To, [property: Id(1)] bool IsUp, [property: Id(2)] TimeSpan? RoundTrip,
    [property: Id(3)] string? Trouble);
