using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.Control.Balancing;

/// <summary>The moves of a datacenter's replicas.</summary>
/// <param name="Moves">The replicas that move now.</param>
/// <param name="Leaving">The silos that all replicas shall leave.</param>
internal sealed record MovesUnderWay(ImmutableArray<ReplicaMove> Moves, ImmutableArray<string> Leaving)
{
    /// <summary>
    /// The version of the membership, and the revision of the ring's shard. Until one of them changes, this is true. Null: it can change at
    /// any time.
    /// </summary>
    public (long View, Revision Ring)? HoldsFor { get; init; }
}
