using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Finds the owner of a call's target. It repeats a call only after a refusal, which says that the call has not begun.</summary>
internal sealed class CallRouter(
    LocalSilo silo, GlobalActivations activations, Claims claims, OwnerHints hints, ClusterDelivery delivery, CallReceiver receiver,
    RelayLinks links, GlobalGrainMetrics metrics)
{
    public const int MaxOpenCalls = 200_000;

    private const int PauseStepMilliseconds = 20;
    private const int MaxPauseMilliseconds = 250;

    // Callers of a silo that has died wait for the end of its lease. They need not read its claims all the time.
    private const int AttemptsPerLookup = 16;

    private int openCalls;

    /// <summary>True if the grain's type is off, so that Orleans alone routes its calls.</summary>
    public bool IsOff(GrainId grain) => silo.View.Settings is var settings && settings.IsOff(grain.Type) && settings.WillBeOff(grain.Type);

    /// <summary>A silo that has just started does not know the settings yet.</summary>
    public async ValueTask<bool> IsOffAfterStartAsync(RelayedCall call)
    {
        for (var number = 1; silo.View == ApplicationView.Empty; number++)
        {
            await PauseAsync(call, number, silo.DescribeLackOfLease());
        }

        return IsOff(call.Target);
    }

    public bool IsSwitching(GrainId grain) => silo.View.Settings.IsSwitching(grain.Type);

    /// <summary>True if the grain is probably active in this cluster.</summary>
    public bool IsLocal(GrainId grain) => silo.View is var view && !view.Settings.IsSwitching(grain.Type)
        && (activations.Find(grain) is { TakesCalls: true } || (FindHint(view, grain) is { IsLocal: true } && silo.Lease is not null));

    public bool IsLocalObserver(GrainId observer) => silo.View.Silos.Count == 1 || hints.Find(observer) is { IsLocal: true };

    public void Forget(GrainId grain) => hints.Forget(grain);

    public async Task<Response> RouteAsync(RelayedCall call)
    {
        metrics.OpenCalls.Add(1);
        try
        {
            return Interlocked.Increment(ref openCalls) > MaxOpenCalls ? throw Refuse(call, $"{MaxOpenCalls} calls are open in this silo")
                : await (call.Target.IsClient() ? CallObserverAsync(call) : CallGrainAsync(call));
        }
        finally
        {
            Interlocked.Decrement(ref openCalls);
            metrics.OpenCalls.Add(-1);
        }
    }

    private async Task<Response> CallGrainAsync(RelayedCall call)
    {
        SiloRecord? unreachable = null;
        for (var number = 0; ; number++)
        {
            call.Cancellation.ThrowIfCancellationRequested();
            var (attempt, owner) = await TryAsync(call, number > 0, number % AttemptsPerLookup == 0 ? null : unreachable);
            if (attempt.Response is { } response)
            {
                return response;
            }

            hints.Forget(call.Target);
            unreachable = attempt.IsUnreachable ? owner : null;
            await PauseAsync(call, number, attempt.Refusal);
        }
    }

    private async Task<(Attempt, SiloRecord?)> TryAsync(RelayedCall call, bool wasRefused, SiloRecord? unreachable)
    {
        var (self, view, grain) = (silo.Lease?.Record, silo.View, call.Target);
        if (self is null || (call.IsNested ? silo.IsClosed(view, grain.Type) : view.Settings.IsSwitching(grain.Type)))
        {
            return (Attempt.Refused(self is null ? silo.DescribeLackOfLease() : "global grains are being switched"), null);
        }

        if (view.Settings.IsOff(grain.Type) || activations.Find(grain) is { TakesCalls: true })
        {
            return (await delivery.DeliverAsync(call, isPlain: view.Settings.IsOff(grain.Type)), null);
        }

        if (unreachable is not null && view.Silos.ContainsKey(unreachable.Id) && view.IsOpen(unreachable.Cluster))
        {
            return (await links.SendAsync(unreachable, FrameKind.CallByHint, call), unreachable);
        }

        if (FindHint(view, grain) is { } hint)
        {
            return (await (hint.IsLocal ? delivery.DeliverAsync(call) : links.SendAsync(hint.Silo, FrameKind.CallByHint, call)), null);
        }

        SiloRecord? owner;
        try
        {
            owner = await claims.LocateAsync(grain, call.Cancellation).WaitAsync(call.Remaining);
        }
        catch (Exception exception) when (exception is MultiDcRejectedException { IsTransient: true } or TimeoutException)
        {
            return (Attempt.Refused($"MultiDc has not named its owner: {exception.Message}"), null);
        }

        return (await (owner is null ? PlaceAsync(call, self) : CallOwnerAsync(call, owner, self, wasRefused)), owner);
    }

    // After a refusal, the call goes to the owner's silo itself. Only that one knows whether the claim still has an activation.
    private Task<Attempt> CallOwnerAsync(RelayedCall call, SiloRecord owner, SiloRecord self, bool wasRefused)
    {
        var isLocal = silo.IsInCluster(owner) && silo.Place(silo.View, call.Target) == silo.Cluster;
        return owner.Id == self.Id ? receiver.ReceiveAsync(FrameKind.CallByClaim, call) : RememberAsync(
            call, new(owner, isLocal),
            isLocal && !wasRefused ? delivery.DeliverAsync(call) : links.SendAsync(owner, FrameKind.CallByClaim, call));
    }

    private Task<Attempt> PlaceAsync(RelayedCall call, SiloRecord self)
    {
        var view = silo.View;
        var cluster = silo.Place(view, call.Target);
        if (cluster is null)
        {
            return Task.FromResult(Attempt.Refused(silo.IsStopping ? throw Refuse(call, "the last silo stops") : "no cluster is open"));
        }

        silo.AvoidMembersWithoutLease(view);
        SiloRecord[] others = cluster == silo.Cluster && !silo.IsStopping ? [] : [.. view.Clusters[cluster].Except([self])];
        return others.Shuffle().FirstOrDefault() is { } chosen
            ? RememberAsync(call, new(chosen, false), links.SendAsync(chosen, FrameKind.Call, call))
            : RememberAsync(call, new(self, true), delivery.DeliverAsync(call));
    }

    private async Task<Attempt> RememberAsync(RelayedCall call, OwnerHint hint, Task<Attempt> sent)
    {
        // An activation in this silo needs no hint, and one could outlast it.
        var attempt = await sent;
        if (attempt.Response is not null && activations.Find(call.Target) is null)
        {
            hints.Add(call.Target, hint);
        }

        return attempt;
    }

    private OwnerHint? FindHint(ApplicationView view, GrainId grain) =>
        hints.Find(grain) is { } hint && view.Silos.ContainsKey(hint.Silo.Id) && (!hint.IsLocal || silo.Place(view, grain) == silo.Cluster)
            ? hint
            : null;

    // No record says where a client is connected. Each cluster is asked at most once, and only one has that client.
    private async Task<Response> CallObserverAsync(RelayedCall call)
    {
        var (last, hint, self) = (default(Attempt), hints.Find(call.Target), silo.Lease?.Record);
        var clusters = silo.View.Silos.Values.Where(other => !silo.IsInCluster(other)).GroupBy(static other => other.Cluster)
            .Select(static cluster => cluster.ToArray<SiloRecord?>()).Prepend([null])
            .OrderBy(cluster => cluster[0]?.Cluster != hint?.Silo.Cluster);
        string? refusal = null;
        foreach (var cluster in clusters)
        {
            foreach (var other in cluster.OrderBy(one => one != hint?.Silo))
            {
                last = await (other is null ? delivery.DeliverAsync(call, isPlain: true) : links.SendAsync(other, FrameKind.Call, call));
                if (last.Response is { Exception: not ClientNotAvailableException } response)
                {
                    if ((other ?? self) is { } at && at != hint?.Silo)
                    {
                        hints.Add(call.Target, new(at, other is null));
                    }

                    return response;
                }

                if (last.Response is not null)
                {
                    break;
                }
            }

            refusal ??= last.Response is null ? last.Refusal : null;
        }

        return refusal is null ? last.Response! : throw Refuse(call, refusal);
    }

    private Task PauseAsync(RelayedCall call, int number, string refusal)
    {
        var pauseMilliseconds = Math.Min(number, MaxPauseMilliseconds / PauseStepMilliseconds) * PauseStepMilliseconds;
        var isFinal = silo.Lease is null && (silo.IsStopping || silo.LeaseFailure is MultiDcUnavailableException
        {
            Reason: RejectionReason.AccessDenied or RejectionReason.LoginRequired or RejectionReason.InvalidArgument,
        });
        return isFinal || call.RemainingMilliseconds <= 2 * pauseMilliseconds
            ? throw Refuse(call, refusal)
            : Task.Delay(pauseMilliseconds, call.Cancellation);
    }

    private GlobalGrainUnavailableException Refuse(RelayedCall call, string why)
    {
        metrics.RefusedCalls.Add(1);
        return new(call.Target, why);
    }
}
