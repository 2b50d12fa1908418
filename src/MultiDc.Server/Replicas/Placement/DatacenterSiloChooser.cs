using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Placement;

/// <summary>
/// Chooses the silo of a grain that belongs to a datacenter. If silos of the datacenter already hold the replica in their stores, only
/// these count. Among them, consistent hashing of silo names decides. So all silos that see the same members choose the same one. The
/// replicas of a shard start at different silos of the same order, and two of them are on the same silo only if there is no other. For
/// replicas, silos that operators drain come last.
/// </summary>
internal sealed class DatacenterSiloChooser(ISiloTopology topology, IReplicaLocator homes)
{
    private static readonly Draining Untold = new([], 0);

    private readonly ConcurrentDictionary<string, ((long, long) View, SiloAddress Silo)> settled = new();
    private volatile Draining draining = Untold;

    private sealed record Draining(ImmutableArray<string> Silos, long Version);

    /// <summary>Changes whenever a grain may have another place.</summary>
    public (long Silos, long Leaving) View => (topology.View, draining.Version);

    /// <summary>The silos of the local datacenter that operators drain. Null until somebody has told this silo.</summary>
    public ImmutableArray<string>? Leaving
    {
        get
        {
            var known = draining;
            return ReferenceEquals(known, Untold) ? null : known.Silos;
        }
    }

    /// <summary>Tells this silo which silos of the local datacenter operators drain.</summary>
    public void SetLeaving(ImmutableArray<string> silos)
    {
        var before = draining;
        draining = new(silos, before.Silos.SequenceEqual(silos) ? before.Version : before.Version + 1);
    }

    /// <summary>The datacenter in a grain key: the text between <c>@</c> and <c>#</c>, or the whole key.</summary>
    public static DatacenterId DatacenterOf(string key) => new(key[(key.LastIndexOf('@') + 1)..].Split('#')[0]);

    /// <summary>
    /// True if a grain that is being activated belongs on another silo. This asks the other silos again, because one that did not answer in
    /// time counted as having nothing. Otherwise two silos with the same store could both consider themselves the right place, and would
    /// fence each other until the members change.
    /// </summary>
    public async ValueTask<bool> IsElsewhereAsync(string key, SiloAddress self)
    {
        Forget(key);
        await LearnLeavingAsync(key);
        return await HasMovedAsync(key, self);
    }

    // The list of drained silos is in the ring's own shard. If silos share a store, the place of that shard's replica depends on the list. A
    // silo that has just started does not know the list, so it and its neighbours could send the replica to and fro for ever.
    private async ValueTask LearnLeavingAsync(string key)
    {
        if (Leaving is null && ReplicaAddress.TryParse(key, out var replica) && replica.Shard == ShardId.Ring
            && await homes.GetLeavingAsync(topology.SilosOf(replica.Datacenter)) is { } told)
        {
            // What the ring grain has said meanwhile is newer.
            var learned = new Draining([.. told], 1);
            Interlocked.CompareExchange(ref draining, learned, Untold);
        }
    }

    /// <summary>Asks the silos again at the next call: the replica may have moved.</summary>
    public void Forget(string key) => settled.TryRemove(key, out _);

    /// <summary>
    /// True if an active grain belongs on another silo. Grains check this regularly. The answer does not change while the members stay the
    /// same.
    /// </summary>
    public async ValueTask<bool> HasMovedAsync(string key, SiloAddress self) => await ChooseAsync(key, static _ => true) is { } right && !right.Equals(self);

    /// <summary>The silo for the grain. Null if its datacenter has no running silo that <paramref name="mayHost"/> allows.</summary>
    public async ValueTask<SiloAddress?> ChooseAsync(string key, Func<SiloAddress, bool> mayHost)
    {
        // The datacenter's ring grain hands the list of drained silos out, so its own place must not depend on the list. Otherwise two silos
        // with different lists could send it to and fro, and nobody would tell them.
        var (view, leaving) = (View, ReplicaAddress.TryParse(key, out _) ? draining.Silos : []);
        var candidates = topology.SilosOf(DatacenterOf(key)).Where(silo => mayHost(silo.Address)).ToArray();
        if (candidates.Length <= 1)
        {
            return candidates.FirstOrDefault()?.Address;
        }

        if (settled.TryGetValue(key, out var known) && known.View == view)
        {
            return known.Silo;
        }

        var (among, holding) = await homes.HoldersAsync(candidates, key);
        var chosen = InOrder(candidates, key).Where(among.Contains).OrderBy(silo => leaving.Contains(silo.Name) ? 1 : 0).First().Address;

        // Remember only homes, which stay. Any other holding may change at any moment.
        if (holding >= ReplicaHolding.Founded)
        {
            settled[key] = (view, chosen);
        }

        return chosen;
    }

    private static IEnumerable<SiloPlace> InOrder(SiloPlace[] candidates, string key)
    {
        var (first, skipped) = ReplicaAddress.TryParse(key, out var replica)
            ? ((replica with { Ordinal = 1 }).ToString(), (replica.Seat().Ordinal - 1) % candidates.Length)
            : (key, 0);
        var names = new HashRing(candidates.Select(static silo => (silo.Name, silo.Weight))).OwnersFrom(HashRing.HashOf(first));
        return names.Skip(skipped).Concat(names.Take(skipped))
            .SelectMany(name => candidates.Where(silo => silo.Name == name).OrderBy(static silo => silo.Address));
    }
}
