using System.Collections.Concurrent;

namespace MultiDc.Routing.Shards;

/// <summary>
/// The idle sessions of a router. When commits become slow, more writes overlap, and a write that must first open a session takes two
/// commits. So after a slow write, the shards in use get spare sessions. They all do, because they share disks and links.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="spares">How many idle sessions a shard then gets.</param>
/// <param name="rotates">True if the sessions are used in turn, so that spares do not expire.</param>
internal sealed class SessionPools(TimeProvider time, int spares, bool rotates = false)
{
    private const int MaxOpening = 96;
    private static readonly TimeSpan InUseFor = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RefillPause = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<ShardId, Pool> pools = new();
    private readonly Abstention pause = new(time);
    private readonly Lock access = new();
    private int opening;

    /// <summary>Takes an idle session, or else a new one that is not open yet.</summary>
    public ShardSession Take(ShardId shard, IReadOnlyList<ReplicaPlace> replicas, long now)
    {
        var pool = pools.GetOrAdd(shard, static (_, with) => new(with.rotates) { Replicas = with.replicas }, (replicas, rotates));
        pool.Replicas = replicas;
        pool.UsedAt = now;
        return pool.Idle.TryTake(out var session) ? session : new();
    }

    public void Return(ShardId shard, ShardSession session)
    {
        if (session.Id is not null)
        {
            pools[shard].Idle.TryAdd(session);
        }
    }

    /// <summary>Lists the spare sessions to open now. The caller passes each to <see cref="EndSpare"/>, even if it fails to open.</summary>
    public List<(ShardId Shard, IReadOnlyList<ReplicaPlace> Replicas)> BeginSpares()
    {
        List<(ShardId, IReadOnlyList<ReplicaPlace>)> wanted = [];
        lock (access)
        {
            if (pause.IsOn)
            {
                return wanted;
            }

            pause.Begin(RefillPause);
            var inUse = pools.Where(one => time.GetElapsedTime(one.Value.UsedAt) < InUseFor);
            foreach (var (shard, pool) in inUse.OrderByDescending(static one => one.Value.UsedAt).ThenBy(static one => one.Key.Number))
            {
                while (opening < MaxOpening && pool.Idle.Count + pool.Opening < spares)
                {
                    opening++;
                    pool.Opening++;
                    wanted.Add((shard, pool.Replicas));
                }
            }
        }

        return wanted;
    }

    public void EndSpare(ShardId shard, ShardSession session)
    {
        lock (access)
        {
            Return(shard, session);
            opening--;
            pools[shard].Opening--;
        }
    }

    private sealed class Pool(bool rotates)
    {
        public IProducerConsumerCollection<ShardSession> Idle { get; } =
            rotates ? new ConcurrentQueue<ShardSession>() : new ConcurrentBag<ShardSession>();

        public required IReadOnlyList<ReplicaPlace> Replicas { get; set; }

        public long UsedAt { get; set; }

        public int Opening { get; set; }
    }
}
