using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>Whether an index answers queries, and why not. The names are part of the JSON of the command and the console.</summary>
internal enum IndexState
{
    /// <summary>It answers queries.</summary>
    Ready,

    /// <summary>It is incomplete, and a silo maintains it.</summary>
    Building,

    /// <summary>It is complete, but has more marks than a query accepts.</summary>
    Behind,

    /// <summary>It is complete, but a marked state cannot be read, which fails its queries.</summary>
    Failing,

    /// <summary>Some shards track it, but it is incomplete and no silo maintains it.</summary>
    Incomplete,

    /// <summary>Only its keys remain, as after a restore or an interrupted drop.</summary>
    Leftover,
}

/// <summary>One copy of an index, as the shards described it at one time.</summary>
/// <param name="Id">The name, the version and the fingerprint.</param>
/// <param name="Shards">The number of shards in its keyspace.</param>
internal sealed record IndexStatus(string Id, int Shards)
{
    public int TrackedShards { get; init; }

    public int CompleteShards { get; init; }

    /// <summary>The states that the build has passed in the shards that are not complete yet.</summary>
    public long StatesDone { get; init; }

    public long Marks { get; init; }

    /// <summary>The sum of the revisions of each shard's first mark. Repairs change it, even if the marks are too many to count.</summary>
    public ulong FirstMarks { get; init; }

    /// <summary>Null if no silo maintains it right now. That also happens for a few seconds before another silo takes over.</summary>
    public WorkerRecord? Worker { get; init; }

    public AuditRecord? Audit { get; init; }

    public IndexState State => this switch
    {
        _ when CompleteShards == Shards && HasUnreadableState => IndexState.Failing,
        _ when CompleteShards == Shards => Marks > TrackerRules.MaxMarks ? IndexState.Behind : IndexState.Ready,
        { Worker: not null } => IndexState.Building,
        { TrackedShards: > 0 } => IndexState.Incomplete,
        _ => IndexState.Leftover,
    };

    public string StateName => State.ToString().ToLowerInvariant();

    /// <summary>Why the silo that maintains it cannot finish. Null if it reports nothing.</summary>
    public string? Problem => Worker?.Problem;

    /// <summary>True if the problem is a state that cannot be deserialized, or that makes the selector throw.</summary>
    public bool HasUnreadableState => Marks > 0 && Worker is { HasUnreadableState: true };
}
