using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Ring;

namespace MultiDc.TestingHost.InMemory;

/// <summary>Stands where a client has its connections: it holds the ring and the shards, and gives out objects for their grains.</summary>
internal sealed class MemorySystem : IDatacenterLinks, IRingGrain, ISystemGrain, IDisposable
{
    private const string DefaultKeyspace = "default";

    // Gives each system its own identity, even if the clock stands still.
    private static int systems;

    private readonly Lock gate = new();
    private readonly TimeProvider time;
    private readonly Dictionary<ShardId, MemoryShard> shards = [];
    private readonly MemoryRegisters registers;
    private volatile RingSnapshot ring;

    public MemorySystem(TimeProvider time)
    {
        this.time = time;
        registers = new(this);
        ring = FirstNumbers.RingAt(time.GetUtcNow(), Interlocked.Increment(ref systems)) with
        {
            Members = [.. Datacenters.Select(static one => new RingMember(SiloOf(one), one, 1) { Protocol = SiloProtocol.Current })],
        };
    }

    public TimeProvider Time => time;

    public DatacenterId Local => Datacenters[0];

    public IReadOnlyList<DatacenterId> Datacenters { get; set; } = [new("dc1"), new("dc2"), new("dc3")];

    public RingSnapshot Ring => ring;

    public static string SiloOf(DatacenterId datacenter) => $"{datacenter}/silo-1";

    public MemorySystem WithDefaultKeyspace(int shardCount, bool transactions = false) =>
        Create(new(DefaultKeyspace, shardCount, [.. Datacenters]) { HasTransactions = transactions }) is Rejected rejected
            ? throw new ArgumentException(rejected.Detail, nameof(shardCount))
            : this;

    public Task<SystemDescription> DescribeAsync() => Task.FromResult(
        new SystemDescription(new MultiDcTopologyOptions().ClusterId, [.. Datacenters], [.. Datacenters])
        {
            RefusesForeignRestores = true,
        });

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = Datacenters.Contains(datacenter) ? new Link(this, datacenter) : null;
        return link is not null;
    }

    /// <summary>Finds a shard, and creates it when it is first used. Null if its keyspace was dropped.</summary>
    public (KeyspaceDescriptor Keyspace, MemoryShard Shard)? Find(ShardId id)
    {
        lock (gate)
        {
            if (!ring.TryGetGroup(id.Keyspace, out var keyspace))
            {
                return null;
            }

            if (!shards.TryGetValue(id, out var shard))
            {
                shards[id] = shard = new(keyspace.RangeOf(id.Number), new(keyspace.FirstIndex), time);
            }

            return (keyspace, shard);
        }
    }

    public void ForgetChanges() => ForEachShard(static shard => shard.History.EvictAll());

    public void Dispose() => ForEachShard(static shard => shard.Dispose());

    public Task<RingSnapshot?> GetSnapshotAsync(RingVersion newerThan) =>
        Task.FromResult(ring is var now && now.Version.Value > newerThan.Value ? now : null);

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace) =>
        Task.FromResult(Create(keyspace.Datacenters.IsEmpty ? keyspace with { Datacenters = [.. Datacenters.Order()] } : keyspace));

    public Task<WriteResult> DefineKeyspaceAsync(KeyspaceDescriptor keyspace) => CreateKeyspaceAsync(keyspace);

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change) =>
        Task.FromResult(Change(() => ring.WithChange(keyspace, change)));

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        Task.FromResult(Drop(keyspace, now => now.WithoutKeyspace(keyspace, incarnation)));

    public WriteResult Drop(string keyspace, Func<RingSnapshot, RingSnapshot> drop) => Change(() => keyspace == DefaultKeyspace
        ? throw new ArgumentException($"keyspace '{keyspace}' is in the silos' configuration, which would create it again")
        : drop(ring));

    /// <summary>Restores or erases a dropped keyspace.</summary>
    public WriteResult ChangeDropped(string keyspace, ulong? drop, Func<RingSnapshot, DroppedKeyspace, RingSnapshot> next)
    {
        // The hours pass on the test's clock.
        Change(() => ring.DroppedKeyspaces.Where(one => time.GetUtcNow() - one.DroppedAt >= TimeSpan.FromHours(DroppedKeyspace.Hours))
            .Aggregate(ring, static (now, expired) => now.WithErased(expired)));
        return Change(() => next(ring, ring.FindDropped(keyspace, drop)), RejectionReason.PreconditionFailed);
    }

    private WriteResult Create(KeyspaceDescriptor keyspace)
    {
        lock (gate)
        {
            return KeyspaceOrders.FindProblem(keyspace, Datacenters)
                ?? (ring.TryGetKeyspace(keyspace.Name, out _) ? null : KeyspaceAdmission.FindExcess(ring, keyspace))
                ?? Change(() => ring.WithKeyspace(keyspace with
                {
                    FirstIndex = FirstNumbers.IndexAt(ring, keyspace.FirstIndex, time.GetUtcNow()),
                    LeaderPolicy = KeyspaceOrders.LeaderPolicyOf(keyspace, ring),
                    HasTransactions = KeyspaceOrders.GetsTransactions(keyspace, ring),
                }));
        }
    }

    private WriteResult Change(Func<RingSnapshot> next, RejectionReason invalid = RejectionReason.InvalidArgument)
    {
        lock (gate)
        {
            try
            {
                ring = next();
            }
            catch (Exception exception) when (exception is KeyNotFoundException or ArgumentException)
            {
                var reason = exception is KeyNotFoundException ? RejectionReason.UnknownKeyspace : invalid;
                return new Rejected(reason, exception.Message);
            }

            foreach (var (id, dropped) in shards.Where(shard => !ring.TryGetGroup(shard.Key.Keyspace, out _)).ToArray())
            {
                if (ring.IsKept(id.Keyspace))
                {
                    dropped.EndWatches();
                    continue;
                }

                shards.Remove(id);
                dropped.Dispose();
            }

            return new Applied(new(ring.Version.Value));
        }
    }

    private void ForEachShard(Action<MemoryShard> act)
    {
        lock (gate)
        {
            shards.Values.ToList().ForEach(act);
        }
    }

    private sealed class Link(MemorySystem system, DatacenterId datacenter) : IDatacenterLink
    {
        public DatacenterId Datacenter => datacenter;

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            grain = system as TGrain ?? system.registers as TGrain ?? new MemoryOperator(system) as TGrain
                ?? (ReplicaAddress.TryParse(key, out var address) ? new MemoryReplica(system, address) as TGrain : null);
            return grain is not null;
        }
    }
}
