using System.Diagnostics;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Delivers a call that another silo has sent here, or refuses it. It never sends one on. The guard alone is safe, but Orleans logs errors
/// for each activation that the guard refuses.
/// </summary>
internal sealed class CallReceiver(
    LocalSilo silo, GlobalTypes types, GlobalActivations activations, Claims claims, IClusterDelivery delivery, ISiloStatusOracle status)
{
    public static UnauthorizedAccessException NotRelayed(GrainId target) =>
        new($"The relay reaches only global grains and observers. {target} is neither in this cluster.");

    public async Task<Attempt> ReceiveAsync(FrameKind kind, RelayedCall call)
    {
        var grain = call.Target;
        if (status.CurrentStatus != SiloStatus.Active)
        {
            return Attempt.Refused("its silo starts or stops");
        }

        if (call.Cluster is not null && StreamGrains.IsDelivery(call.Request))
        {
            var isHeld = types.Contains(grain.Type) && silo.View.Settings.IsSwitching(grain.Type);
            return await FollowAsync(isHeld ? new Route.Hold(CallRules.Switching) : new Route.Deliver(IsPlain: true), call);
        }

        if (!RelayedCall.IsToObserver(grain, call.Request) && !types.Contains(grain.Type))
        {
            throw NotRelayed(grain);
        }

        return await FollowAsync(CallRules.Receive(silo.State, grain, kind, activations.PresenceOf(grain), call.Successor), call);
    }

    /// <summary>Carries out a step that stays in this cluster.</summary>
    public async Task<Attempt> FollowAsync(Route route, RelayedCall call)
    {
        switch (route)
        {
            case Route.Deliver deliver:
                return await delivery.DeliverAsync(call, deliver.IsPlain);
            case Route.Activate activate:
                if (activate.IsInvited)
                {
                    RequestContext.Set(ActivationGuard.InvitationKey, call.Target);
                }

                silo.AvoidIneligibleMembers();
                return await delivery.DeliverAsync(call);
            case Route.HandOver handOver:
                if (activations.Find(call.Target) is { } outdated)
                {
                    outdated.Successor = handOver.Successor;
                    outdated.Deactivate("A caller needs another version of its interface.", DeactivationReasonCode.IncompatibleRequest);
                }

                return Attempt.Refused($"it is moving to cluster '{handOver.Successor}', which has a compatible version");
            case Route.DropOrphan:
                return Attempt.Refused(await DropOrphanAsync(call) ?? "it has left its silo");
            case Route.Hold hold:
                return Attempt.Refused(hold.Reason);
            default:
                throw new UnreachableException($"Only a caller can follow {route}.");
        }
    }

    private async Task<string?> DropOrphanAsync(RelayedCall call)
    {
        try
        {
            await claims.DropOrphanAsync(call.Target, call.Cancellation);
            return null;
        }
        catch (MultiDcException exception)
        {
            return exception.Message;
        }
    }
}
