using System.Diagnostics;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Delivers a call that another silo has sent here, or refuses it. It never sends one on. The guard alone is safe, but Orleans logs errors
/// for each activation that the guard refuses.
/// </summary>
internal sealed class CallReceiver(
    LocalSilo silo, GlobalTypes types, GlobalActivations activations, Claims claims, IClusterDelivery delivery, ISiloStatusOracle status,
    ReadCache cache, ReadPermits permits, GrainMover mover)
{
    public static UnauthorizedAccessException NotRelayed(GrainId target) =>
        new($"The relay reaches only global grains and observers. {target} is neither in this cluster.");

    public async Task<Attempt> ReceiveAsync(FrameKind kind, RelayedCall call)
    {
        var grain = call.Target;
        if (call.Step == CacheStep.Revoke)
        {
            cache.Revoke(grain);
            return new(Response.Completed);
        }

        if (call.Step == CacheStep.Renew)
        {
            return new(await permits.RenewAsync(call.Sender ?? "", call.Epoch));
        }

        if (status.CurrentStatus != SiloStatus.Active)
        {
            return Attempt.Refused("its silo starts or stops");
        }

        if (call.Cluster is not null && (StreamGrains.IsDelivery(call.Request) || ApplicationClusters.MayCross(call.Request)))
        {
            var isHeld = types.Contains(grain.Type) && silo.View.Settings.IsSwitching(grain.Type);
            return await FollowAsync(isHeld ? new Route.Hold(CallRules.Switching) : new Route.Deliver(IsPlain: true), call);
        }

        if (!RelayedCall.IsToObserver(grain, call.Request) && !types.Contains(grain.Type))
        {
            throw NotRelayed(grain);
        }

        var route = CallRules.Receive(silo.State, grain, kind, activations.PresenceOf(grain), call.Successor);
        if (route is Route.Deliver { IsPlain: false } && activations.Find(grain) is { } ownership)
        {
            mover.CountRemoteCall(ownership, call);
            if (call.Step == CacheStep.Read)
            {
                return await permits.ServeAsync(ownership, call, () => FollowAsync(route, call));
            }
        }

        return await FollowAsync(route, call);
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
