using MultiDc.Grains;

namespace MultiDc.Client.Transactions;

/// <summary>One read of a transaction.</summary>
/// <param name="Key">The key.</param>
/// <param name="Shard">Its shard.</param>
/// <param name="Entry">Null if the key was absent.</param>
/// <param name="Revision">The revision of the shard at which it was read.</param>
internal sealed record KeyRead(ReadOnlyMemory<byte> Key, ShardId Shard, KeyValueEntry? Entry, Revision Revision)
{
    /// <summary>True if no majority has confirmed its leader. Otherwise it is linearizable.</summary>
    public bool MayBeStale { get; init; }

    /// <summary>Holds if the key is as it was read.</summary>
    public Compare Condition =>
        Entry is null ? Compare.Absent(Key) : Compare.ModifyRevision(Key, CompareRelation.Equal, Entry.ModifyRevision);

    /// <summary>
    /// True if the reads show by themselves that all of them held at one moment. In one shard, an entry is known to hold from its last
    /// change up to its read, and an absence only at its read. So all held at the earliest read, if none begins later.
    /// </summary>
    public static bool AreOfOneMoment(IReadOnlyList<KeyRead> reads) => reads.Count == 0
        || (reads.All(read => !read.MayBeStale && read.Shard == reads[0].Shard)
            && reads.Max(static read => (read.Entry?.ModifyRevision ?? read.Revision).Value)
                <= reads.Min(static read => read.Revision.Value));
}
