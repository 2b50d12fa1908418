using System.Collections.Immutable;

namespace MultiDc.Ring;

/// <summary>A datacenter whose replicas were moved to another one with <c>multidc datacenter replace</c>.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplacedDatacenter")]
internal sealed record ReplacedDatacenter([property: Id(0)] DatacenterId Name, [property: Id(1)] DatacenterId Successor);

// A replaced datacenter stays in the silos' configuration until they have all been restarted, so the ring must remember it.
public sealed partial record RingSnapshot
{
    /// <summary>Sorted by name. A successor is never in this list itself.</summary>
    [Id(11)]
    internal ImmutableArray<ReplacedDatacenter> ReplacedDatacenters { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>
    /// Adapts the settings of a keyspace that does not exist yet, such as those from a backup. Its replicas and preferred leaders in a
    /// replaced datacenter move to that datacenter's successor.
    /// </summary>
    /// <returns>The same instance if it names no replaced datacenter.</returns>
    public KeyspaceDescriptor MoveToSuccessors(KeyspaceDescriptor keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        if (keyspace.Datacenters.IsDefault || FindReplaced(keyspace.Datacenters) is null)
        {
            return keyspace;
        }

        var moved = keyspace.Datacenters.GroupBy(SuccessorOrSelf).OrderBy(static same => same.Key).ToArray();
        return keyspace with
        {
            Datacenters = [.. moved.Select(static same => same.Key)],
            Replicas = keyspace.HasOneReplicaEach ? default : [.. moved.Select(same => same.Max(keyspace.ReplicasIn))],
            Witnesses = keyspace.Witnesses.IsDefault ? default : WithoutReplaced(keyspace.Witnesses),
            PreferredLeaders = keyspace.PreferredLeaders.IsDefault
                ? default
                : [.. keyspace.PreferredLeaders.Select(SuccessorOrSelf).Distinct()],
        };
    }

    /// <summary>Returns the first of these datacenters that was replaced, or null.</summary>
    internal ReplacedDatacenter? FindReplaced(params IEnumerable<DatacenterId> datacenters) =>
        ReplacedDatacenters.FirstOrDefault(replaced => datacenters.Contains(replaced.Name));

    /// <summary>The datacenters of a keyspace whose creator has named none.</summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="all">The datacenters of the system, sorted.</param>
    internal ImmutableArray<DatacenterId> ChooseDatacenters(string keyspace, ImmutableArray<DatacenterId> all)
    {
        // Applications create their keyspaces at every start, also while a replacement moves the replicas.
        var current = WithoutReplaced(all);
        var isAsChosenBefore = TryGetKeyspace(keyspace, out var present)
            && (present.Datacenters.SequenceEqual(all) || present.Changed.Datacenters.SequenceEqual(current));
        return isAsChosenBefore ? present!.Datacenters : current;
    }

    /// <summary>Records a replacement. Datacenters that this one had replaced get the same successor.</summary>
    internal RingSnapshot WithReplacement(DatacenterId datacenter, DatacenterId successor) => WithReplacements(ReplacedDatacenters
        .Where(earlier => earlier.Name != datacenter && earlier.Name != successor)
        .Select(earlier => earlier.Successor == datacenter ? earlier with { Successor = successor } : earlier)
        .Append(new(datacenter, successor)));

    /// <summary>Forgets that these datacenters were replaced, because they get replicas again or leave the system.</summary>
    internal RingSnapshot WithoutReplacementsOf(params IEnumerable<DatacenterId> datacenters) =>
        WithReplacements(ReplacedDatacenters.Where(replaced => !datacenters.Contains(replaced.Name)));

    private RingSnapshot WithReplacements(IEnumerable<ReplacedDatacenter> replacements)
    {
        ImmutableArray<ReplacedDatacenter> sorted = [.. replacements.OrderBy(static replaced => replaced.Name)];
        return sorted.SequenceEqual(ReplacedDatacenters) ? this : this with { Version = Next, ReplacedDatacenters = sorted };
    }

    /// <summary>Returns the same snapshot unless new keyspaces use this datacenter in place of another one.</summary>
    /// <exception cref="ArgumentException">They do.</exception>
    private RingSnapshot WithNoPredecessorOf(DatacenterId datacenter) =>
        ReplacedDatacenters.FirstOrDefault(replaced => replaced.Successor == datacenter) is not { } predecessor
            ? this
            : throw new ArgumentException(
                $"datacenter '{datacenter}' has replaced '{predecessor.Name}'. Remove '{predecessor.Name}' first, or name another "
                + $"successor with 'multidc datacenter replace {datacenter} SUCCESSOR'");

    private ImmutableArray<DatacenterId> WithoutReplaced(IEnumerable<DatacenterId> datacenters) =>
        [.. datacenters.Where(datacenter => FindReplaced(datacenter) is null)];

    private DatacenterId SuccessorOrSelf(DatacenterId datacenter) => FindReplaced(datacenter)?.Successor ?? datacenter;
}
