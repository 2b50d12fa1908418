using System.ComponentModel;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Asks <see cref="IMultiDcClient.ScanShardAsync"/> for a page.</summary>
/// <param name="Keyspace">The keyspace, as the ring describes it.</param>
/// <param name="Shard">The number of the shard.</param>
/// <param name="Keys">Which keys.</param>
/// <param name="Limit">The maximum number of entries. The shard may return fewer, and never returns more than 1,000.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardPageRequest(KeyspaceDescriptor Keyspace, int Shard, KeyInterval Keys, int Limit)
{
    /// <summary>The last key of the previous page. Null for the first page.</summary>
    public byte[]? LastKey { get; init; }

    /// <summary>True to return the greatest keys first.</summary>
    public bool Backwards { get; init; }

    /// <summary>True if the nearest replica may answer from a state of any age. Otherwise the read is linearizable.</summary>
    public bool MayBeStale { get; init; }

    /// <summary>True to leave the values empty.</summary>
    internal bool KeysOnly { get; init; }
}

/// <summary>A page from one shard, or why there is none.</summary>
/// <param name="Entries">The entries, in the requested order.</param>
/// <param name="HasMore">True if more entries follow.</param>
/// <param name="Revision">The revision of the shard at which the page was read.</param>
/// <param name="Trackers">The shard's trackers at that revision, for the indexes whose keys the scan could return.</param>
/// <param name="Rejection">Why there is no page. After a split, the reason is <see cref="RejectionReason.UnknownKeyspace"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardPage(
    IReadOnlyList<KeyValueEntry> Entries, bool HasMore, Revision Revision, IReadOnlyList<IndexTracker> Trackers,
    ReadRejected? Rejection = null)
{
    /// <summary>Creates the result of a rejected request.</summary>
    public static ShardPage Of(ReadRejected rejection) => new([], false, default, [], rejection);
}
