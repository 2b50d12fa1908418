using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Delivers a call that another silo has sent here, or refuses it. It never sends one on. The guard alone is safe, but Orleans logs errors
/// for each activation that the guard refuses.
/// </summary>
internal sealed class CallReceiver(
    LocalSilo silo, GlobalTypes types, GlobalActivations activations, Claims claims, ClusterDelivery delivery, ISiloStatusOracle status)
{
    public static UnauthorizedAccessException NotRelayed(GrainId target) =>
        new($"The relay reaches only global grains and observers. {target} is neither in this cluster.");

    public async Task<Attempt> ReceiveAsync(FrameKind kind, RelayedCall call)
    {
        var (lease, view, grain) = (silo.Lease, silo.View, call.Target);
        if (lease is null || status.CurrentStatus != SiloStatus.Active)
        {
            return Attempt.Refused(lease is null ? silo.DescribeLackOfLease() : "its silo starts or stops");
        }

        if (RelayedCall.IsToObserver(grain, call.Request))
        {
            return await delivery.DeliverAsync(call, isPlain: true);
        }

        if (!types.Contains(grain.Type))
        {
            throw NotRelayed(grain);
        }

        if (view.Settings.IsOff(grain.Type) || silo.IsClosed(view, grain.Type))
        {
            return Attempt.Refused("global grains are being switched");
        }

        if (activations.Find(grain) is { } active)
        {
            return active.TakesCalls ? await delivery.DeliverAsync(call) : Attempt.Refused("it is being deactivated");
        }

        if (kind != FrameKind.Call)
        {
            return Attempt.Refused((kind == FrameKind.CallByClaim ? await DropOrphanAsync(call) : null) ?? "it has left its silo");
        }

        if (silo.IsStopping || !view.IsOpen(silo.Cluster))
        {
            return Attempt.Refused($"cluster '{silo.Cluster}' is drained, or its silo stops");
        }

        // During a rollout, two clusters could each take the other for the grain's home.
        if (silo.Place(view, grain) != silo.Cluster)
        {
            RequestContext.Set(ActivationGuard.InvitationKey, grain);
        }

        silo.AvoidMembersWithoutLease(view);
        return await delivery.DeliverAsync(call);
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
