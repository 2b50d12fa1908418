using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Founding;

/// <summary>
/// Four datacenters of two silos, of which the first three have the ring. It checks what founding must guarantee: only one store ever uses
/// a founder's Raft id, and every founder begins with the members that its keyspace was created with. Raft itself does not run.
/// </summary>
internal sealed class LateFounderWorld
{
    public static readonly ImmutableArray<DatacenterId> All = [new("a"), new("b"), new("c"), new("d")];
    public static readonly ImmutableArray<DatacenterId> Founding = All[..3];

    private readonly Random random;
    private readonly List<Task> attempts = [];
    private readonly Dictionary<string, ImmutableArray<ReplicaPlace>> createdWith = [];
    private readonly Dictionary<ReplicaAddress, Guid> founders = [];
    private readonly Dictionary<ReplicaAddress, MemoryReplicaStore> openedOn = [];
    private int stores;

    public LateFounderWorld(Random random)
    {
        this.random = random;
        Calls = new(random);
        Witnesses = random.Next(4) == 0 ? [Founding[random.Next(3)]] : [];
        NeedsIntroductions = random.Next(5) == 0;
        createdWith[ShardId.Ring.Keyspace] = ReplicaPlace.In(Founding, []);
        Write(Ring with { Members = NeedsIntroductions ? [] : [.. All.Select(static one => new RingMember("silo", one, 1))] });
        foreach (var datacenter in All)
        {
            // The silos of a datacenter share a store if it is in PostgreSQL.
            var first = NewStore();
            Silos.Add(new(this, datacenter, first));
            Silos.Add(new(this, datacenter, random.Next(4) == 0 ? first : NewStore()));
        }
    }

    public DelayedCalls Calls { get; }

    public MemoryRingRecords Records { get; } = new();

    public RingSnapshot Ring { get; private set; } = RingSnapshot.Empty;

    public ImmutableArray<DatacenterId> Witnesses { get; }

    public bool NeedsIntroductions { get; }

    public List<FoundingSilo> Silos { get; } = [];

    public HashSet<DatacenterId> Down { get; } = [];

    /// <summary>The number of replicas that were founded after a majority of their group.</summary>
    public int LateFoundings { get; private set; }

    public static ReplicaAddress Parse(string key) =>
        ReplicaAddress.TryParse(key, out var replica) ? replica : throw new FormatException(key);

    public static IEnumerable<ReplicaAddress> SeatsOf(KeyspaceDescriptor keyspace) =>
        from number in Enumerable.Range(0, keyspace.ShardCount)
        from place in keyspace.Places
        select ReplicaAddress.Of(keyspace.ShardAt(number), place);

    public void Write(RingSnapshot ring)
    {
        Ring = ring;
        Records.Put("ring", RingSnapshotJson.Serialize(ring));
        foreach (var group in ring.AllGroups)
        {
            createdWith.TryAdd(group.Group, group.Places);
        }
    }

    public FakeLinks LinksOf(DatacenterId local, Func<Type, string, object?>? grainOf) => new(local, All)
    {
        FoundingDatacenters = Founding,
        Witnesses = Witnesses,
        LinkTo = other => new FakeLink(other, grainOf) { IsUp = !Down.Contains(other) },
    };

    /// <summary>Any silo may get a call for a keyspace's replica. Null if the datacenter is down.</summary>
    public FoundingSilo? FindReceiver(ReplicaAddress replica) => Down.Contains(replica.Datacenter)
        ? null
        : Silos.Where(silo => silo.Datacenter == replica.Datacenter).ElementAt(replica.Shard == ShardId.Ring ? 0 : random.Next(2));

    public bool IsRunning(ReplicaAddress seat) =>
        !Down.Contains(seat.Datacenter) && openedOn.TryGetValue(seat, out var store) && Silos.Any(silo => silo.Store == store);

    /// <summary>The group has removed the replica.</summary>
    public void Stop(ReplicaAddress seat) => openedOn.Remove(seat);

    public void BeginAttempt(FoundingSilo silo, ReplicaAddress seat) => attempts.Add(silo.TryOpenAsync(seat));

    /// <summary>Throws the first violation, or whatever else has ended an attempt.</summary>
    public void Check()
    {
        attempts.Find(static attempt => attempt.IsFaulted)?.GetAwaiter().GetResult();
        attempts.RemoveAll(static attempt => attempt.IsCompleted);
    }

    public void Wipe(MemoryReplicaStore lost)
    {
        var empty = NewStore();
        foreach (var silo in Silos.Where(silo => silo.Store == lost))
        {
            silo.Crash();
            silo.Store = empty;
        }
    }

    /// <summary>Retires the stores that no silo has any more, as their successors do when they register.</summary>
    public async Task RetireLostStoresAsync()
    {
        foreach (var id in Enumerable.Range(1, stores).Select(IdOf).Except(Silos.Select(static silo => silo.Store.Identity.StoreId)))
        {
            await new ReplicaHomes(Records).ForgetAsync(id);
        }
    }

    public void Opened(ReplicaAddress replica, MemoryReplicaStore store, Opened opened)
    {
        openedOn[replica.Seat()] = store;
        if (opened.Replacement is not null)
        {
            return;
        }

        var places = createdWith[replica.Shard.Keyspace];
        var storeId = store.Identity.StoreId;
        if (founders.TryAdd(replica, storeId) && replica.Shard != ShardId.Ring
            && founders.Keys.Count(other => other.Shard == replica.Shard) > (places.Length / 2) + 1)
        {
            LateFoundings++;
        }

        Assert.True(founders[replica] == storeId, $"stores {founders[replica]} and {storeId} both have the founder's id of {replica}");
        var voters = opened.Storage.Recovered.Snapshot.Configuration.Voters;
        Assert.True(
            voters.ToHashSet().SetEquals(places.Select(static place => GroupMembers.IdOf(place))),
            $"{replica} begins with {voters.Length} voters, but its keyspace was created with {string.Join(", ", places)}");
    }

    private static Guid IdOf(int store) => new(store, 0, 0, new byte[8]);

    private MemoryReplicaStore NewStore() => new(new(new("test", IdOf(++stores))));
}
