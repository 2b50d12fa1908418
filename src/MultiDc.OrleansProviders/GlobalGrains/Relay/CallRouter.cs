using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Carries out what <see cref="CallRules"/> decides in the caller's silo. It retries a call only after a refusal, which says that the call
/// has not begun.
/// </summary>
internal sealed class CallRouter(
    LocalSilo silo, GlobalActivations activations, Claims claims, OwnerHints hints, IClusterDelivery delivery, CallReceiver receiver,
    IRelayLinks links, ReadCache cache, IOptions<MultiDcGlobalGrainOptions> options, GlobalGrainMetrics metrics)
{
    // Callers of a silo that has died wait for the end of its lease. They need not read its claims all the time.
    private const int AttemptsPerLookup = 16;

    private int openCalls;
    private int sentOneWayCalls;
    private int failedClusterCalls;

    public bool HasOpenCalls => Volatile.Read(ref openCalls) > 0;

    /// <summary>A silo that has just started does not know the settings yet.</summary>
    public async ValueTask<bool> IsOffAfterStartAsync(RelayedCall call)
    {
        for (var number = 1; !silo.State.HasHadLease; number++)
        {
            await PauseAsync(call, number, silo.State.DescribeLackOfLease());
        }

        return silo.State.StaysOff(call.Target.Type) && !silo.View.IsHeld(call.Target);
    }

    public bool IsDirect(GrainId grain, bool canRetry)
    {
        var presence = activations.PresenceOf(grain);
        return CallRules.IsDirect(silo.State, grain, canRetry, presence, presence == Presence.Active ? null : hints.Find(grain));
    }

    public bool IsLocalObserver(GrainId observer) => silo.View.Silos.Count == 1 || hints.Find(observer) is { IsLocal: true };

    public void Forget(GrainId grain) => hints.Forget(grain);

    /// <summary>A restore undoes what the caller has done, so its call must not take effect after that restore.</summary>
    public void RefuseIfRestored(Ownership? origin, GrainId target)
    {
        if (origin is not null && (origin.WasHeld || silo.State.IsClosedByHold(origin.Grain)))
        {
            metrics.RefusedCalls.Add(1);
            throw new GlobalGrainUnavailableException(target, "a restore from a backup has ended the calling activation");
        }
    }

    public Task<Response> RouteAsync(RelayedCall call)
    {
        if (call.IsOneWay)
        {
            call.LimitOnlyRouting();
        }

        if (call.Cluster is not null || call.Target.IsClient() || cache.KeyOf(call) is not { } key)
        {
            return RouteAsync(call, cacheKey: null);
        }

        return cache.TryAnswer(call, key, checkedCall => RouteAsync(checkedCall, cacheKey: null)) ?? RouteAsync(call, key);
    }

    private async Task<Response> RouteAsync(RelayedCall call, byte[]? cacheKey)
    {
        metrics.OpenCalls.Add(1);
        try
        {
            if (Interlocked.Increment(ref openCalls) - Volatile.Read(ref sentOneWayCalls) > options.Value.MaxOpenCalls)
            {
                throw Refuse(call, $"{options.Value.MaxOpenCalls} calls are open in this silo");
            }

            if (call.Cluster is { } cluster)
            {
                return await CallInClusterAsync(call, cluster);
            }

            return await (call.Target.IsClient() ? CallObserverAsync(call) : CallGrainAsync(call, cacheKey));
        }
        finally
        {
            Interlocked.Decrement(ref openCalls);
            metrics.OpenCalls.Add(-1);
        }
    }

    private async Task<Response> CallGrainAsync(RelayedCall call, byte[]? cacheKey)
    {
        var grain = call.Target;
        var facts = new CallFacts(grain, call.Source, delivery.NeedOf(call));
        SiloRecord? unreachable = null;
        using var ticket = new PassedCalls.Ticket(silo.PassedCalls);
        for (var number = 0; ; number++)
        {
            call.Cancellation.ThrowIfCancellationRequested();
            var route = CallRules.Begin(silo.State, facts, activations.PresenceOf(grain), hints.Find(grain), unreachable);
            ticket.Set(hasPassed: route is not Route.Hold && silo.View.Settings.IsSwitching(grain.Type));
            if (route is Route.LookUp)
            {
                route = await LookUpAsync(call, facts, isRetry: number > 0);
            }

            RefuseIfRestored(call.Origin, grain);
            call.Sender = silo.Lease?.Record.Id;
            var sentAt = silo.Time.GetTimestamp();
            var attempt = await (call.IsOneWay ? FollowOneWayAsync(route, call) : FollowAsync(route, call, cacheKey));
            if (attempt.Response is { } response)
            {
                // An activation in this silo needs no hint, and one could outlast it.
                if (route.Hint is { } hint && activations.Find(grain) is null)
                {
                    hints.Add(grain, hint);
                }

                return response;
            }

            // A one-way call may have waited at its grain for long before the grain has left.
            if (call.IsOneWay && !attempt.IsUnreachable)
            {
                call.RoutingTimeout += silo.Time.GetElapsedTime(sentAt);
            }

            hints.Forget(grain);
            var owner = route is Route.Relay sent && (sent.Kind == FrameKind.CallByClaim || sent.Silo == unreachable) ? sent.Silo : null;
            unreachable = attempt.IsUnreachable && (number + 1) % AttemptsPerLookup != 0 ? owner : null;
            await PauseAsync(call, number, attempt.Refusal);
        }
    }

    private async Task<Route> LookUpAsync(RelayedCall call, CallFacts facts, bool isRetry)
    {
        try
        {
            var location = await claims.LocateAsync(call.Target, mayBeStale: !isRetry, call.Cancellation)
                .WaitAsync(call.Remaining, silo.Time);
            return CallRules.AfterLookUp(silo.State, facts, location, isRetry, silo.Random.Next());
        }
        catch (Exception exception) when (exception is MultiDcRejectedException { IsTransient: true } or TimeoutException)
        {
            return new Route.Hold($"MultiDc has not named its owner: {exception.Message}");
        }
    }

    private Task<Attempt> FollowAsync(Route route, RelayedCall call, byte[]? cacheKey) => route switch
    {
        Route.Relay relay when cacheKey is not null && relay.Silo.Cluster != silo.State.Cluster =>
            cache.ReadAsync(relay.Silo, relay.Kind, call, cacheKey),
        Route.Relay relay => SendAsync(relay.Silo, relay.Kind, call),
        Route.HandOver handOver => RequestHandOverAsync(handOver, call),
        Route.Refuse refusal => throw Refuse(call, refusal.Reason),
        _ => receiver.FollowAsync(route, call),
    };

    // No timeout ends its wait at the grain, so the backlog of one slow grain would keep all other calls out.
    private async Task<Attempt> FollowOneWayAsync(Route route, RelayedCall call)
    {
        Interlocked.Increment(ref sentOneWayCalls);
        try
        {
            return await FollowAsync(route, call, cacheKey: null);
        }
        finally
        {
            Interlocked.Decrement(ref sentOneWayCalls);
        }
    }

    private Task<Attempt> SendAsync(SiloRecord peer, FrameKind kind, RelayedCall call) =>
        peer.Id == silo.Lease?.Record.Id ? receiver.ReceiveAsync(kind, call) : links.SendAsync(peer, kind, call);

    private async Task<Attempt> RequestHandOverAsync(Route.HandOver handOver, RelayedCall call)
    {
        var request = new RelayedCall { Target = call.Target, Interface = call.Interface, Successor = handOver.Successor };
        try
        {
            return await SendAsync(handOver.Owner, FrameKind.CallByClaim, request.Begin(call.Remaining, silo.Time, call.Cancellation));
        }
        catch (Exception exception) when (exception is GlobalGrainOutcomeUnknownException or TimeoutException)
        {
            // The call itself was not sent.
            return Attempt.Refused($"cluster '{handOver.Owner.Cluster}' has an incompatible version, and does not answer");
        }
    }

    // It tries each silo only once, because the stream or the application retries.
    private async Task<Response> CallInClusterAsync(RelayedCall call, string cluster)
    {
        var isDelivery = StreamGrains.IsDelivery(call.Request);
        var refusal = $"no silo of cluster '{cluster}' is running{(isDelivery ? " with MultiDc streams" : "")}";

        // An application's calls to one grain take the same link, so that they seldom overtake each other. A failure changes the
        // order, because during a deployment the first silo may lack the grain's interface.
        var failures = Volatile.Read(ref failedClusterCalls);
        var others = isDelivery
            ? silo.View.HostsOf(StreamGrains.Type)[cluster].OrderBy(_ => silo.Random.Next())
            : silo.View.Clusters[cluster].OrderBy(other => HashCode.Combine(other.Id, call.Target, failures));
        foreach (var other in others)
        {
            RefuseIfRestored(call.Origin, call.Target);
            var attempt = await links.SendAsync(other, FrameKind.Call, call);
            if (attempt.Response is { } response)
            {
                if (!isDelivery && response.Exception is not null)
                {
                    Interlocked.Increment(ref failedClusterCalls);
                }

                return response;
            }

            refusal = attempt.Refusal;
        }

        throw Refuse(call, refusal);
    }

    // No record says where a client is connected. Each cluster is asked until it has answered once, and only one has that client.
    private async Task<Response> CallObserverAsync(RelayedCall call)
    {
        var hint = hints.Find(call.Target);
        var answered = new HashSet<string?>();
        Response? notFound = null;
        for (var number = 1; ; number++)
        {
            var refusals = new List<(string? Cluster, string Reason)>();
            foreach (var other in ListObserverHosts(hint).Where(one => !answered.Contains(one?.Cluster) && CanRead(one, call)))
            {
                RefuseIfRestored(call.Origin, call.Target);
                var sent = other is null ? delivery.DeliverAsync(call, isPlain: true) : links.SendAsync(other, FrameKind.Call, call);
                var attempt = await sent;
                if (attempt.Response is not { } response)
                {
                    refusals.Add((other?.Cluster, attempt.Refusal));
                }
                else if (response.Exception is ClientNotAvailableException)
                {
                    notFound = response;
                    answered.Add(other?.Cluster);
                }
                else
                {
                    if ((other ?? silo.Lease?.Record) is { } at && at != hint?.Silo)
                    {
                        hints.Add(call.Target, new(at, other is null));
                    }

                    return response;
                }
            }

            refusals.RemoveAll(refusal => answered.Contains(refusal.Cluster));

            // A client never changes its cluster, so one that has left is not worth waiting for.
            var hasLeft = hint is { } known && answered.Contains(known.IsLocal ? null : known.Silo.Cluster);
            if (refusals.Count == 0 || hasLeft)
            {
                return notFound!;
            }

            await PauseAsync(call, number, refusals[0].Reason);
        }
    }

    // A silo without streams would answer with an exception, which looks like that of the observer.
    private bool CanRead(SiloRecord? other, RelayedCall call) =>
        other is null || !StreamGrains.IsDelivery(call.Request) || silo.View.ClassesOf(other)?.Streams is not null;

    // Null stands for this cluster.
    private IEnumerable<SiloRecord?> ListObserverHosts(OwnerHint? hint) => silo.View.Silos.Values.Where(other => !silo.IsInCluster(other))
        .Prepend(null).OrderBy(one => one?.Cluster != hint?.Silo.Cluster).ThenBy(one => one != hint?.Silo);

    private Task PauseAsync(RelayedCall call, int number, string refusal)
    {
        var pause = CallRules.PauseAfter(silo.State, number, call.RemainingToRoute) ?? throw Refuse(call, refusal);
        return Task.Delay(pause, silo.Time, call.Cancellation);
    }

    private GlobalGrainUnavailableException Refuse(RelayedCall call, string why)
    {
        metrics.RefusedCalls.Add(1);
        return new(call.Target, why);
    }
}
