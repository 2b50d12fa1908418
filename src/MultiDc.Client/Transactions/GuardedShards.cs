using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Transactions;

/// <summary>
/// The shards to which a client's latest batches have brought a guard, besides their decider. Callers forget a guard in one shard. Without
/// this, a lock for each order would fill the others with names. Any thread may use it.
/// </summary>
internal sealed class GuardedShards
{
    /// <summary>It keeps the latest keys: at least this many, and at most twice as many.</summary>
    public const int KeptKeys = 8192;

    private readonly Lock access = new();
    private Dictionary<(string Guard, ShardId Decider, int Shard), byte[]> newer = [];
    private Dictionary<(string Guard, ShardId Decider, int Shard), byte[]> older = [];

    /// <summary>Notes one key of each participant, if the batch has a guard.</summary>
    public void Note(KeyspaceDescriptor keyspace, BatchOperation batch)
    {
        if (batch.Guard is not { } guard)
        {
            return;
        }

        // Written keys come first, because forgetting needs the right to write the key.
        var keys = batch.Then.Where(static step => step is not GetOperation).Select(static step => step.Key).Concat(batch.Keys);
        var decider = keyspace.ShardOf(batch.Key.Span);
        foreach (var shard in keys.GroupBy(key => keyspace.ShardOf(key.Span)).Where(shard => shard.Key != decider))
        {
            lock (access)
            {
                if (newer.Count >= KeptKeys)
                {
                    older = newer;
                    newer = [];
                }

                newer[(guard.Name, decider, shard.Key.Number)] = shard.First().ToArray();
            }
        }
    }

    /// <summary>Removes and returns the keys that were noted for the guard and the decider.</summary>
    public List<byte[]> Take(KeyspaceDescriptor keyspace, string guard, ShardId decider)
    {
        var keys = new List<byte[]>();
        lock (access)
        {
            for (var shard = 0; shard < keyspace.ShardCount; shard++)
            {
                newer.Remove((guard, decider, shard), out var latest);
                older.Remove((guard, decider, shard), out var earlier);
                if ((latest ?? earlier) is { } key)
                {
                    keys.Add(key);
                }
            }
        }

        return keys;
    }
}
