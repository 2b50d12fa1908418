using MultiDc.Raft;

namespace MultiDc.Trials.Drills;

/// <summary>
/// The keys that a drill's workers share. Each worker uses the shards in turn. With random choices, a shard could get no requests for
/// seconds, especially with few workers or slow answers. That would look like a pause of the shard.
/// </summary>
internal sealed class DrillKeys
{
    private const int HotKeys = 24;
    private const int ColdKeys = 400;

    private readonly (string[] Hot, string[] Cold)[] byShard;

    /// <param name="prefix">The prefix of the keys.</param>
    /// <param name="shards">The number of shards of the keyspace.</param>
    public DrillKeys(string prefix, int shards)
    {
        Hot = [.. Enumerable.Range(0, HotKeys).Select(i => $"{prefix}/hot-{i:00}")];
        Cold = [.. Enumerable.Range(0, ColdKeys).Select(i => $"{prefix}/cold-{i:000}")];
        var (hot, cold) = (Hot.ToLookup(key => Pauses.ShardOf(key, shards)), Cold.ToLookup(key => Pauses.ShardOf(key, shards)));
        byShard = [.. Enumerable.Range(0, shards)
            .Select(shard => (Hot: hot[shard].ToArray(), Cold: cold[shard].ToArray()))
            .Where(static keys => keys.Hot.Length + keys.Cold.Length > 0)];
    }

    /// <summary>The keys that are used most.</summary>
    public IReadOnlyList<string> Hot { get; }

    /// <summary>The others.</summary>
    public IReadOnlyList<string> Cold { get; }

    /// <summary>Returns a key of the next shard for a worker's turn. In two of three cases it is a hot key.</summary>
    public string Choose(int turn, IRandomSource random)
    {
        var (hot, cold) = byShard[turn % byShard.Length];
        var keys = cold.Length == 0 || (hot.Length > 0 && random.Next(0, 3) < 2) ? hot : cold;
        return keys[random.Next(0, keys.Length)];
    }
}
