using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>
/// Decides whether a call to a global grain is delivered, relayed, held or refused. The methods are pure, and appear in the order in which
/// a remote call meets them. A wrong route only costs a retry, because <see cref="ClaimRules"/> and the guard provide the safety.
/// </summary>
internal static class CallRules
{
    public const string Switching = "global grains are being switched";
    public const string Restoring = "it is being restored from a backup";
    public const string Withdrawn = "its silo takes no grains, because other clusters could not reach it";

    private const int PauseStepMilliseconds = 20;
    private const int MaxPauseSteps = 12;

    /// <summary>True if the call can go straight to Orleans, because its type is off or its grain is probably in this cluster.</summary>
    /// <param name="state">The caller's silo.</param>
    /// <param name="grain">The target.</param>
    /// <param name="canRetry">False for one-way and transactional calls, which could not be sent again after a refusal.</param>
    /// <param name="presence">Whether the target is active in this silo.</param>
    /// <param name="hint">Where it was last found.</param>
    public static bool IsDirect(SiloState state, GrainId grain, bool canRetry, Presence presence, OwnerHint? hint)
    {
        if (state.View.IsHeld(grain))
        {
            return false;
        }

        if (state.StaysOff(grain.Type))
        {
            return true;
        }

        if (!canRetry || state.View.Settings.IsSwitching(grain.Type))
        {
            return false;
        }

        return presence == Presence.Active || (hint is { IsLocal: true } local && state.Self is not null && IsUsable(state, grain, local));
    }

    /// <summary>Begins an attempt with what the caller's silo has in memory.</summary>
    /// <param name="state">The caller's silo.</param>
    /// <param name="call">The call.</param>
    /// <param name="presence">Whether the target is active in this silo.</param>
    /// <param name="hint">Where it was last found.</param>
    /// <param name="unreachable">The owner that the previous attempt could not reach.</param>
    public static Route Begin(SiloState state, CallFacts call, Presence presence, OwnerHint? hint, SiloRecord? unreachable)
    {
        var view = state.View;
        var grain = call.Target;
        if (FindHold(state, call) is { } hold)
        {
            return hold;
        }

        if (view.Settings.IsOff(grain.Type))
        {
            return new Route.Deliver(IsPlain: true);
        }

        if (presence == Presence.Active && HasVersion(state.Cluster))
        {
            return new Route.Deliver();
        }

        if (unreachable is not null && view.Silos.ContainsKey(unreachable.Id) && view.IsOpen(unreachable.Cluster)
            && !view.IsWithdrawn(unreachable) && HasVersion(unreachable.Cluster))
        {
            return new Route.Relay(unreachable, FrameKind.CallByHint);
        }

        if (hint is { } known && IsUsable(state, grain, known) && HasVersion(known.Silo.Cluster))
        {
            return known.IsLocal ? new Route.Deliver() : new Route.Relay(known.Silo, FrameKind.CallByHint);
        }

        return new Route.LookUp();

        bool HasVersion(string cluster) => ClusterPlacement.HasVersion(view, cluster, grain, call.Need);
    }

    /// <summary>Continues an attempt after the claim was read.</summary>
    /// <param name="state">The caller's silo.</param>
    /// <param name="call">The call.</param>
    /// <param name="location">What the claim says.</param>
    /// <param name="isRetry">True if an earlier attempt was refused.</param>
    /// <param name="random">Any number that is not negative. It chooses among the silos of another cluster.</param>
    public static Route AfterLookUp(SiloState state, CallFacts call, Location location, bool isRetry, int random)
    {
        if (FindHold(state, call) is { } hold)
        {
            return hold;
        }

        if (location.Owner is not { } owner)
        {
            return Place(state, call, location.Successor, random);
        }

        if (state.View.ClassesOf(owner) is not null && !ClusterPlacement.HasVersion(state.View, owner.Cluster, call.Target, call.Need))
        {
            return ClusterPlacement.Choose(state, call.Target, call.Need) is { } successor
                ? new Route.HandOver(owner, successor)
                : WithoutCluster(state, call);
        }

        // Only the owner's own receiver knows whether its claim still has an activation.
        if (owner.Id == state.Self?.Id)
        {
            return new Route.Relay(owner, FrameKind.CallByClaim);
        }

        var hint = new OwnerHint(owner, location.IsInCluster && ClusterPlacement.BelongsHere(state, call.Target));
        return hint.IsLocal && !isRetry ? new Route.Deliver { Hint = hint } : new Route.Relay(owner, FrameKind.CallByClaim) { Hint = hint };
    }

    /// <summary>Decides in the silo that has received a call. It never relays the call again.</summary>
    /// <param name="state">The receiving silo.</param>
    /// <param name="grain">The target.</param>
    /// <param name="kind">Why the caller has chosen this silo.</param>
    /// <param name="presence">Whether the target is active in this silo.</param>
    /// <param name="successor">Not null if the caller only asks to hand the grain over to this cluster.</param>
    public static Route Receive(SiloState state, GrainId grain, FrameKind kind, Presence presence, string? successor)
    {
        if (state.Self is not { } self)
        {
            return new Route.Hold(state.DescribeLackOfLease());
        }

        if (grain.IsClient())
        {
            return new Route.Deliver(IsPlain: true);
        }

        if (state.View.Settings.IsOff(grain.Type) || state.IsClosed(grain.Type))
        {
            return new Route.Hold(Switching);
        }

        if (state.IsClosedByHold(grain))
        {
            return new Route.Hold(Restoring);
        }

        if (presence == Presence.Leaving)
        {
            return new Route.Hold("it is being deactivated");
        }

        if (presence == Presence.Active)
        {
            return successor is null ? new Route.Deliver() : new Route.HandOver(self, successor);
        }

        if (kind != FrameKind.Call)
        {
            return kind == FrameKind.CallByClaim ? new Route.DropOrphan() : new Route.Hold("it has left its silo");
        }

        if (state.IsStopping || state.IsDrained)
        {
            return new Route.Hold($"cluster '{state.Cluster}' is drained, or its silo stops");
        }

        if (state.MustGiveUp(grain.Type))
        {
            return new Route.Hold(Withdrawn);
        }

        // During a rollout, two clusters could each take the other for the grain's home.
        return new Route.Activate(IsInvited: !ClusterPlacement.BelongsHere(state, grain));
    }

    /// <summary>How long the caller waits after an attempt that has not run. Null if the call must fail instead.</summary>
    public static TimeSpan? PauseAfter(SiloState state, int earlierAttempts, TimeSpan remaining)
    {
        var getsNoLease = state.IsStopping || state.LeaseFailure is MultiDcUnavailableException
        {
            Reason: RejectionReason.AccessDenied or RejectionReason.LoginRequired or RejectionReason.InvalidArgument,
        };
        var pause = TimeSpan.FromMilliseconds(Math.Min(earlierAttempts, MaxPauseSteps) * PauseStepMilliseconds);
        return (state.Self is null && getsNoLease) || remaining <= 2 * pause ? null : pause;
    }

    private static Route? FindHold(SiloState state, CallFacts call)
    {
        if (state.Self is null)
        {
            return new Route.Hold(state.DescribeLackOfLease());
        }

        // At first, running calls may finish what they have begun.
        var isOfRunningCall = call.Source.IsCommit || call.Source.Grain is not null;
        if (isOfRunningCall ? state.IsClosedByHold(call.Target) : state.View.IsHeld(call.Target))
        {
            // The restore may delete the reminder. A refused tick is sent again only if the reminder still exists.
            return call.Source.IsTick ? new Route.Refuse(Restoring) : new Route.Hold(Restoring);
        }

        var type = call.Target.Type;
        var isHeld = MaySwitchWaitFor(state, call.Source) ? state.IsClosed(type) : state.View.Settings.IsSwitching(type);
        return isHeld ? new Route.Hold(Switching) : null;
    }

    private static bool MaySwitchWaitFor(SiloState state, CallSource source)
    {
        if (source.IsCommit || source.AwaitedBySwitch == state.View.Revision)
        {
            return true;
        }

        // A call chain that began before the switch is not marked. So at first, the calls of all grains pass.
        return source.Grain is { } caller && (state.View.Settings.IsSwitching(caller) || state.Switch is null or { Round: <= 1 });
    }

    // Delivering by a local hint activates the grain if it has gone meanwhile.
    private static bool IsUsable(SiloState state, GrainId grain, OwnerHint hint) =>
        state.View.Silos.ContainsKey(hint.Silo.Id) && (!hint.IsLocal || ClusterPlacement.BelongsHere(state, grain));

    private static Route Place(SiloState state, CallFacts call, string? successor, int random)
    {
        if (state.Self is not { } self || ClusterPlacement.Choose(state, call.Target, call.Need, successor) is not { } cluster)
        {
            return WithoutCluster(state, call);
        }

        if (cluster != state.Cluster || state.IsStopping || state.MustGiveUp(call.Target.Type))
        {
            var others = ClusterPlacement.FindSilos(state.View, cluster, call.Target, call.Need).Except([self]).ToArray();
            if (others.Length > 0)
            {
                // Orleans may activate the grain in any silo of that cluster. The next call then finds the claim in the local replica.
                var chosen = others[random % others.Length];
                OwnerHint? hint = state.View.Clusters[cluster].Count() == 1 ? new(chosen, IsLocal: false) : null;
                return state.View.Statuses.ContainsKey(chosen.Id)
                    ? new Route.Relay(chosen, FrameKind.Call) { Hint = hint }
                    : new Route.Hold($"a silo of cluster '{cluster}' has not reported its classes yet");
            }
        }

        return new Route.Activate(IsInvited: !ClusterPlacement.BelongsHere(state, call.Target)) { Hint = new(self, IsLocal: true) };
    }

    private static Route WithoutCluster(SiloState state, CallFacts call)
    {
        if (state.IsStopping)
        {
            return new Route.Refuse("the last silo stops");
        }

        return new Route.Hold(call.Need is { } need
            ? $"no cluster is open that is compatible with version {need.Version} of {need.Interface}"
            : "no cluster is open that has its class");
    }
}
