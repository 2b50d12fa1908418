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

    public Task<Attempt> ReceiveAsync(FrameKind kind, RelayedCall call)
    {
        var grain = call.Target;
        if (call.Step is CacheStep.Revoke or CacheStep.Renew)
        {
            return ServeCacheAsync(call);
        }

        if (status.CurrentStatus != SiloStatus.Active)
        {
            return RefuseAsync("its silo starts or stops");
        }

        if (call.Cluster is not null && (StreamGrains.IsDelivery(call.Request) || ApplicationClusters.MayCross(call.Request)))
        {
            var isHeld = types.Contains(grain.Type) && silo.View.Settings.IsSwitching(grain.Type);
            return FollowAsync(isHeld ? new Route.Hold(CallRules.Switching) : new Route.Deliver(IsPlain: true), call);
        }

        if (!RelayedCall.IsToObserver(grain, call.Request) && !types.Contains(grain.Type))
        {
            return Task.FromException<Attempt>(NotRelayed(grain));
        }

        var route = CallRules.Receive(silo.State, grain, kind, activations.PresenceOf(grain), call.Successor);
        if (route is Route.Deliver { IsPlain: false } && activations.Find(grain) is { } ownership)
        {
            mover.CountRemoteCall(ownership, call);
            if (call.Step == CacheStep.Read)
            {
                return ServeReadAsync(ownership, route, call);
            }
        }

        return FollowAsync(route, call);
    }

    /// <summary>Carries out a step that stays in this cluster.</summary>
    public Task<Attempt> FollowAsync(Route route, RelayedCall call) => route switch
    {
        Route.Deliver deliver => delivery.DeliverAsync(call, deliver.IsPlain),
        Route.Activate activate => ActivateAsync(call, activate.IsInvited),
        Route.HandOver handOver => HandOverAsync(call, handOver.Successor),
        Route.DropOrphan => DropOrphanAsync(call),
        Route.Hold hold => RefuseAsync(hold.Reason),
        _ => throw new UnreachableException($"Only a caller can follow {route}."),
    };

    private static Task<Attempt> RefuseAsync(string why) => Task.FromResult(Attempt.Refused(why));

    private async Task<Attempt> ServeCacheAsync(RelayedCall call)
    {
        if (call.Step == CacheStep.Renew)
        {
            return new(await permits.RenewAsync(call.Sender ?? "", call.Epoch));
        }

        cache.Revoke(call.Target);
        return new(Response.Completed);
    }

    private Task<Attempt> ServeReadAsync(Ownership ownership, Route route, RelayedCall call) =>
        permits.ServeAsync(ownership, call, () => FollowAsync(route, call));

    // It is async so that its entries in the request context do not reach a later attempt.
    private async Task<Attempt> ActivateAsync(RelayedCall call, bool isInvited)
    {
        if (isInvited)
        {
            RequestContext.Set(ActivationGuard.InvitationKey, call.Target);
        }

        silo.AvoidIneligibleMembers();
        return await delivery.DeliverAsync(call);
    }

    private Task<Attempt> HandOverAsync(RelayedCall call, string successor)
    {
        if (activations.Find(call.Target) is { } outdated)
        {
            outdated.Successor = successor;
            outdated.Deactivate("A caller needs another version of its interface.", DeactivationReasonCode.IncompatibleRequest);
        }

        return RefuseAsync($"it is moving to cluster '{successor}', which has a compatible version");
    }

    private async Task<Attempt> DropOrphanAsync(RelayedCall call)
    {
        try
        {
            await claims.DropOrphanAsync(call.Target, call.Cancellation);
            return Attempt.Refused("it has left its silo");
        }
        catch (MultiDcException exception)
        {
            return Attempt.Refused(exception.Message);
        }
    }
}
