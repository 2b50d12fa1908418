using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Ring;

/// <summary>
/// What this silo knows of the ring: the newest one that it has seen, and the copy in its store. It lags behind the ring's shard by a
/// refresh or two. So nothing on which replicas must agree may depend on it; <see cref="RingShard"/> reads linearizably.
/// </summary>
/// <param name="options">The silo's options.</param>
/// <param name="stored">The copy in the store. Null: the view lives in memory only.</param>
internal sealed class RingView(IOptions<MultiDcOptions> options, StoredRing? stored = null)
{
    private readonly Lock learning = new();
    private readonly ImmutableArray<DatacenterTag> configuredLeaders = Tags(options.Value.PreferredLeaderDatacenters.Select(static name => new DatacenterId(name)));
    private readonly List<Watcher> watchers = [];
    private readonly string local = options.Value.Datacenter;
    private volatile bool wasAdded;
    private volatile Known known = new(RingSnapshot.Empty, ImmutableDictionary<string, Policy>.Empty);

    private sealed record Known(RingSnapshot Ring, ImmutableDictionary<string, Policy> Policies);

    private sealed record Watcher(Func<Known, Known, bool> Concerns, Action Changed);

    private sealed record Policy(KeyspaceDescriptor Keyspace, ImmutableArray<DatacenterTag> Leaders);

    /// <summary>Uses a ring, unless a newer one is known.</summary>
    public void Learn(RingSnapshot ring)
    {
        Action[] changed;
        lock (learning)
        {
            if (!ring.Replaces(known.Ring))
            {
                return;
            }

            var before = known;
            wasAdded |= Lists(ring);
            known = new(ring, ring.AllGroups.ToImmutableDictionary(static k => k.Group, static k => new Policy(k, k.PreferredLeaders.IsDefault ? [] : Tags(k.PreferredLeaders))));
            changed = [.. watchers.Where(w => w.Concerns(before, known)).Select(static w => w.Changed)];
        }

        foreach (var call in changed)
        {
            call();
        }
    }

    /// <summary>The newest ring that this silo has seen. Its version is zero if it has seen none.</summary>
    public RingSnapshot Ring => known.Ring;

    /// <summary>The ring in the silo's store, which may be of an earlier process. Null if there is none.</summary>
    public ValueTask<RingSnapshot?> GetStoredAsync() => stored?.GetAsync() ?? default;

    /// <summary>Saves a ring from the ring's shard in the silo's store, unless a newer one is there.</summary>
    public ValueTask StoreAsync(RingSnapshot ring) => stored?.KeepAsync(ring) ?? default;

    /// <summary>True if this silo's datacenter was added to the system, and the ring does not list it any more.</summary>
    public bool IsRemovedFrom(RingSnapshot ring) => wasAdded && !Lists(ring);

    /// <summary>False if the ring's own shard has no replica in this datacenter, as far as this silo knows.</summary>
    public bool HasRingReplica => known.Ring.RingShard is { } own ? own.Datacenters.Any(one => one.Value == local) : !wasAdded;

    private bool Lists(RingSnapshot ring) => ring.AddedDatacenters.Any(added => added.Name.Value == local);

    /// <summary>True if the keyspace of shards with this name was dropped, as far as this silo knows.</summary>
    public bool HasDropped(string group) => known.Ring.HasDropped(group);

    /// <summary>
    /// Calls back once, from any thread, when the keyspace of shards with this name is dropped, or immediately if it already is. Dispose of
    /// the result to stop that.
    /// </summary>
    public IDisposable WhenDropped(string group, Action dropped)
    {
        var watching = Watch(new((before, after) => !before.Ring.HasDropped(group) && after.Ring.HasDropped(group), dropped));
        if (HasDropped(group))
        {
            dropped();
        }

        return watching;
    }

    /// <summary>
    /// Calls back, from any thread, when operators have added or removed a datacenter, and when the first ring is known: they may have done
    /// it while this silo was down. Dispose of the result to stop that.
    /// </summary>
    public IDisposable WhenDatacentersChange(Action changed) => Watch(new(
        static (before, after) => before.Ring.Version == default
            || !before.Ring.AddedDatacenters.SequenceEqual(after.Ring.AddedDatacenters),
        changed));

    /// <summary>The datacenters where the leaders of shards with this name should be, best first. Empty: anywhere.</summary>
    public IReadOnlyList<DatacenterTag> LeadersOf(string group) => LeadersOf(known.Policies, group);

    /// <summary>Calls back, from any thread, when <see cref="LeadersOf(string)"/> changes. Dispose of the result to stop that.</summary>
    public IDisposable WhenLeadersChange(string group, Action changed) =>
        Watch(new((before, after) => !LeadersOf(before.Policies, group).SequenceEqual(LeadersOf(after.Policies, group)), changed));

    /// <summary>
    /// Calls back, from any thread, when the places of the replicas of shards with this name change. Dispose of the result to stop that.
    /// </summary>
    public IDisposable WhenPlacesChange(string group, Action changed) =>
        Watch(new((before, after) => !PlacesOf(before, group).SequenceEqual(PlacesOf(after, group)), changed));

    private static ImmutableArray<ReplicaPlace> PlacesOf(Known known, string group) =>
        known.Policies.TryGetValue(group, out var policy) ? policy.Keyspace.Places : [];

    private Watching Watch(Watcher watcher)
    {
        lock (learning)
        {
            watchers.Add(watcher);
        }

        return new(this, watcher);
    }

    /// <summary>The keyspace of shards with this name. Null if it is not known, or was dropped.</summary>
    public KeyspaceDescriptor? FindGroup(string group) => known.Policies.GetValueOrDefault(group)?.Keyspace;

    /// <summary>The number of replicas in a datacenter of each shard with this name. One if it is not known.</summary>
    public int ReplicasIn(string group, DatacenterId datacenter) => known.Policies.TryGetValue(group, out var policy) ? policy.Keyspace.ReplicasIn(datacenter) : 1;

    /// <summary>The greatest size in bytes of each shard with this name. Null: no limit.</summary>
    public long? MaxShardBytesOf(string group) => known.Policies.TryGetValue(group, out var policy) ? policy.Keyspace.MaxShardBytes : null;

    /// <summary>Describes which limit of the keyspace a write exceeds, or which silo could not read it. Null if none.</summary>
    public string? DescribeProblem(string group, WriteOperation operation)
    {
        if (PatchOperation.ExpansionOf(operation) > 0 && Ring.Members.FirstOrDefault(PatchOperation.IsTooOld) is { } old)
        {
            return $"silo {old.Silo} in {old.Datacenter} cannot read a patch until it is upgraded. Send the whole value";
        }

        return known.Policies.TryGetValue(group, out var policy) ? policy.Keyspace.DescribeProblem(operation) : null;
    }

    private ImmutableArray<DatacenterTag> LeadersOf(ImmutableDictionary<string, Policy> policies, string group) =>
        policies.TryGetValue(group, out var policy) && !policy.Leaders.IsEmpty ? policy.Leaders : configuredLeaders;

    private static ImmutableArray<DatacenterTag> Tags(IEnumerable<DatacenterId> datacenters) => [.. datacenters.Select(GroupMembers.TagOf)];

    private sealed class Watching(RingView owner, Watcher watcher) : IDisposable
    {
        public void Dispose()
        {
            lock (owner.learning)
            {
                owner.watchers.Remove(watcher);
            }
        }
    }
}
