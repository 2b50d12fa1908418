using System.Collections.Immutable;

namespace MultiDc.Ring;

/// <summary>How far a split is. The numbers are on the wire.</summary>
public enum SplitPhase
{
    /// <summary>The old shards serve, and the new ones are filled.</summary>
    Copying = 0,

    /// <summary>The old shards serve, and forget the split.</summary>
    Cancelling = 1,

    /// <summary>The new shards own the keys, and are being opened.</summary>
    Switched = 2,

    /// <summary>The new shards serve. The old ones only tell watchers their last changes, until they are erased.</summary>
    Retired = 3,
}

/// <summary>A split, with the shards that do not serve: the new ones (children) before the switch, and then the old (parents).</summary>
/// <param name="Phase">How far it is.</param>
/// <param name="Attempt">The ring's version that began the present attempt to switch.</param>
/// <param name="Incarnation">Of the other shards.</param>
/// <param name="FirstIndex">Of the other shards.</param>
/// <param name="ShardCount">Of the other shards.</param>
/// <param name="SplitPoints">Of the other shards.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.KeyspaceSplit")]
public sealed record KeyspaceSplit(
    [property: Id(0)] SplitPhase Phase, [property: Id(1)] ulong Attempt, [property: Id(2)] ulong Incarnation,
    [property: Id(3)] ulong FirstIndex, [property: Id(4)] int ShardCount,
    [property: Id(5)] ImmutableArray<ReadOnlyMemory<byte>> SplitPoints)
{
    /// <inheritdoc/>
    public bool Equals(KeyspaceSplit? other) => (Phase, Attempt, Incarnation) == (other?.Phase, other?.Attempt, other?.Incarnation);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Phase, Attempt, Incarnation);

    internal static KeyspaceSplit Of(SplitPhase phase, ulong attempt, KeyspaceDescriptor other) =>
        new(phase, attempt, other.Incarnation, other.FirstIndex, other.ShardCount, other.SplitPoints.IsDefault ? [] : other.SplitPoints);
}

/// <summary>Shards that a keyspace had before a split.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Ancestor")]
internal readonly record struct Ancestor([property: Id(0)] ulong Incarnation, [property: Id(1)] ulong FirstIndex);
