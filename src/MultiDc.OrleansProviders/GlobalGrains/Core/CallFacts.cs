using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>Whether this silo has an activation of a grain.</summary>
internal enum Presence
{
    Absent,
    Active,
    Leaving,
}

/// <summary>Where a call was last served. <paramref name="IsLocal"/> is true if Orleans finds the target in this cluster.</summary>
internal readonly record struct OwnerHint(SiloRecord Silo, bool IsLocal);

/// <summary>What a grain's claim says.</summary>
/// <param name="Owner">Null if no silo with a lease owns the grain.</param>
/// <param name="IsInCluster">True if the owner is a member of this Orleans cluster.</param>
/// <param name="Successor">The cluster for which the grain is reserved, if any.</param>
internal readonly record struct Location(SiloRecord? Owner, bool IsInCluster, string? Successor);

/// <summary>Who waits for a call. The default stands for a client.</summary>
/// <param name="Grain">The type of the calling grain, if a grain calls.</param>
/// <param name="IsCommit">True if the call belongs to the commit protocol of a transaction.</param>
/// <param name="AwaitedBySwitch">The revision of a switch that waits for a grain further up the call chain.</param>
internal readonly record struct CallSource(GrainType? Grain, bool IsCommit, ulong? AwaitedBySwitch)
{
    /// <summary>True for the tick of a reminder.</summary>
    public bool IsTick { get; init; }
}

/// <summary>What the rules need to know about a call.</summary>
internal readonly record struct CallFacts(GrainId Target, CallSource Source, VersionNeed? Need);
