using System.Collections.Immutable;

namespace MultiDc.Ring;

/// <summary>The acceptors of a keyspace of registers, one in each datacenter. A rebuild replaces the whole set.</summary>
/// <param name="Generation">The ring's version that created the set. No other set has it.</param>
/// <param name="Datacenters">The datacenters, sorted.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AcceptorSet")]
public sealed record AcceptorSet([property: Id(0)] ulong Generation, [property: Id(1)] ImmutableArray<DatacenterId> Datacenters)
{
    /// <summary>One hidden group for each of <see cref="Datacenters"/>, with one shard and one replica.</summary>
    internal ImmutableArray<KeyspaceDescriptor> Groups =>
    [
        .. Datacenters.Select((datacenter, i) =>
            new KeyspaceDescriptor($"{Names.AcceptorPrefix}{i + 1}", 1, [datacenter]) { Incarnation = Generation }),
    ];

    /// <inheritdoc/>
    public bool Equals(AcceptorSet? other) =>
        other is not null && Generation == other.Generation && Datacenters.SequenceEqual(other.Datacenters);

    /// <inheritdoc/>
    public override int GetHashCode() => Generation.GetHashCode();
}
