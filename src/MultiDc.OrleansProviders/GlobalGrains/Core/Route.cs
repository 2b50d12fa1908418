using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>The next step of a call, as <see cref="CallRules"/> decides it.</summary>
internal abstract record Route
{
    /// <summary>What to remember for later calls if this one is answered.</summary>
    public OwnerHint? Hint { get; init; }

    /// <summary>Give the call to Orleans in this cluster.</summary>
    /// <param name="IsPlain">True if the target may run without the guard.</param>
    public sealed record Deliver(bool IsPlain = false) : Route;

    /// <summary>Give the call to Orleans, which will activate the grain in this cluster.</summary>
    /// <param name="IsInvited">True if the grain must be admitted although its home is elsewhere.</param>
    public sealed record Activate(bool IsInvited) : Route;

    /// <summary>Send the call to a silo's receiver.</summary>
    public sealed record Relay(SiloRecord Silo, FrameKind Kind) : Route;

    /// <summary>Read the grain's claim, and decide again.</summary>
    public sealed record LookUp : Route;

    /// <summary>Have the owner deactivate the grain and reserve it for a cluster with a compatible version. Then try again.</summary>
    public sealed record HandOver(SiloRecord Owner, string Successor) : Route;

    /// <summary>Delete this silo's claim if it has no activation. The caller then tries again.</summary>
    public sealed record DropOrphan : Route;

    /// <summary>The call cannot run now. It waits at its caller, which tries again until the timeout.</summary>
    public sealed record Hold(string Reason) : Route;

    /// <summary>The call fails without having run.</summary>
    public sealed record Refuse(string Reason) : Route;
}
