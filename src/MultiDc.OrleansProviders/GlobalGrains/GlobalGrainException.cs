namespace MultiDc.OrleansProviders;

/// <summary>A call to a global grain has failed. A grain may pass it on to its own caller, so compare <see cref="Grain"/>.</summary>
[GenerateSerializer, Alias("MultiDc.GlobalGrainException")]
public abstract class GlobalGrainException(GrainId grain, string message) : OrleansException(message)
{
    /// <summary>The grain that was called.</summary>
    [Id(0)]
    public GrainId Grain { get; } = grain;
}

/// <summary>The call has not run, and never will. It is safe to repeat.</summary>
[GenerateSerializer, Alias("MultiDc.GlobalGrainUnavailableException")]
public sealed class GlobalGrainUnavailableException(GrainId grain, string reason)
    : GlobalGrainException(grain, $"The call to {grain} has not run: {reason}");

/// <summary>The call may have run, or may still run. It never runs twice.</summary>
[GenerateSerializer, Alias("MultiDc.GlobalGrainOutcomeUnknownException")]
public sealed class GlobalGrainOutcomeUnknownException(GrainId grain, string reason)
    : GlobalGrainException(grain, $"It is unknown whether the call to {grain} has run: {reason}");

/// <summary>The guard has refused a call before its method began. Only a caller without the relay sees it.</summary>
[GenerateSerializer, Alias("MultiDc.NotOwnerException")]
internal sealed class NotOwnerException(GrainId grain, string reason) : GlobalGrainException(
    grain, $"The global grain {grain} cannot run in this silo: {reason}. Callers need UseMultiDcGlobalGrains() to reach it elsewhere.")
{
    [Id(0)]
    public string Reason { get; } = reason;

    /// <summary>True if the silo has refused an activation while it hands over its grains.</summary>
    [Id(1)]
    public bool IsSiloStopping { get; init; }
}
