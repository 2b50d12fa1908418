using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>The right of one activation to answer and to write. While its type is off, it has a lease and no claim.</summary>
internal sealed class Ownership(IGrainContext context) : IGrainMigrationParticipant
{
    private const string MigrationKey = "multidc.claim";

    private volatile bool isLeaving;
    private volatile bool hasEnded;

    public IGrainContext Context => context;

    public GrainId Grain => context.GrainId;

    public Guid Id { get; } = Guid.NewGuid();

    public SiloLease? Lease { get; set; }

    /// <summary>True if it was admitted while its type was off.</summary>
    public bool IsOff { get; set; }

    /// <summary>What it stores. Null while its type is off.</summary>
    public Claim? Claim { get; set; }

    /// <summary>The revision of its claim. Zero without one.</summary>
    public ulong Revision { get; set; }

    /// <summary>After a migration: the revision of the claim under which its memory was fresh.</summary>
    public ulong? InheritedRevision { get; private set; }

    public bool IsValid => !hasEnded && Lease is { IsHeld: true };

    public bool TakesCalls => !hasEnded && !isLeaving;

    /// <summary>Running calls and <c>OnDeactivateAsync</c> may still answer and write.</summary>
    public void Deactivate(string why, DeactivationReasonCode code = DeactivationReasonCode.RuntimeRequested)
    {
        isLeaving = true;
        context.Deactivate(new(code, why));
    }

    /// <summary>No answer or write follows. False if it had ended before.</summary>
    public bool End() => !Interlocked.Exchange(ref hasEnded, true);

    public void OnDehydrate(IDehydrationContext dehydrationContext) => dehydrationContext.TryAddValue(MigrationKey, Revision);

    public void OnRehydrate(IRehydrationContext rehydrationContext) =>
        InheritedRevision = rehydrationContext.TryGetValue(MigrationKey, out ulong revision) ? revision : 0;
}
