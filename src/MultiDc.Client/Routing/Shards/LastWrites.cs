using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace MultiDc.Routing.Shards;

/// <summary>The revision of this client's latest write to each shard. It is only a hint, which a race may lower.</summary>
internal sealed class LastWrites
{
    private readonly ConcurrentDictionary<ShardId, StrongBox<ulong>> revisions = new();

    /// <summary>Zero if the client has not written to the shard.</summary>
    public ulong Of(ShardId shard) => revisions.TryGetValue(shard, out var revision) ? Volatile.Read(ref revision.Value) : 0;

    public void Note(ShardId shard, WriteResult result)
    {
        if (result is Applied applied)
        {
            Raise(shard, applied.Revision);
        }

        if (result is AppliedBatch { OtherShards: { } others })
        {
            foreach (var (number, revision) in others)
            {
                Raise(new(shard.Keyspace, number), revision);
            }
        }
    }

    private void Raise(ShardId shard, Revision revision)
    {
        var known = revisions.GetOrAdd(shard, static _ => new());
        Volatile.Write(ref known.Value, Math.Max(Volatile.Read(ref known.Value), revision.Value));
    }
}
