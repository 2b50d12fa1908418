using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.CodeGeneration;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>The last outgoing filter of silos and clients. It asks for other services late, because they need the filters.</summary>
internal sealed class OutgoingFilter(IServiceProvider services, MessagingOptions messaging) : IOutgoingGrainCallFilter
{
    /// <summary>In the request context: the revision of a switch that waits for this call chain.</summary>
    public const string SwitchKey = "multidc.switch";

    private readonly bool isSilo = messaging is SiloMessagingOptions;
    private readonly LocalStreams streams = new(services);

    private GlobalTypes Types => field ??= services.GetRequiredService<GlobalTypes>();

    private CallRouter Router => field ??= services.GetRequiredService<CallRouter>();

    private LocalSilo Silo => field ??= services.GetRequiredService<LocalSilo>();

    private ClusterDelivery Delivery => field ??= services.GetRequiredService<ClusterDelivery>();

    // A simulated silo has no directory cache.
    private StaleAddresses? Stale => field ??= services.GetService<StaleAddresses>();

    // A simulated silo has none.
    private IGrainContextAccessor? Contexts => field ??= services.GetService<IGrainContextAccessor>();

    private TimeProvider Time => isSilo ? Silo.Time : TimeProvider.System;

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        var (target, request) = (context.TargetId, context.Request);
        CallingGrain.Of(context)?.Reads?.Disturb();

        // These apply to one message. A grain inherits them, unchecked, while that message activates it.
        RequestContext.Remove(OriginalCaller.Key);
        RequestContext.Remove(ActivationGuard.InvitationKey);
        if (target.IsSystemTarget() || target.IsClient())
        {
            return isSilo && RelayedCall.IsToObserver(target, request) && !Router.IsLocalObserver(target)
                ? RelayAsync(context, Describe(context, request.GetCancellationToken()))
                : context.Invoke();
        }

        streams.Check(context);
        MarkIfSwitchWaits(context);
        if (FindOtherClusterOfSubscriber(context) is { } cluster)
        {
            var delivery = Describe(context, CancellationToken.None);
            delivery.Cluster = cluster;
            return RelayAsync(context, delivery);
        }

        // A cancellation names a message of this cluster.
        if (!IsGlobal(target.Type) || OrleansRuntime.IsCancellation(context))
        {
            return isSilo && ApplicationClusters.DestinationOf(context) is { } named ? CallInAsync(named, context) : context.Invoke();
        }

        if (isSilo)
        {
            Router.RefuseIfRestored(CallingGrain.OriginOf(context), target);
        }

        return isSilo && Router.IsDirect(target, CanRepeat(request))
            ? CallDirectlyAsync(context)
            : RelayAsync(context, Describe(context, request.GetCancellationToken()));
    }

    private static InvokeMethodOptions OptionsOf(IInvokable request) => (request as IRequest)?.Options ?? InvokeMethodOptions.None;

    private static bool IsOneWay(IInvokable request) => (OptionsOf(request) & InvokeMethodOptions.OneWay) != 0;

    private static bool CanRepeat(IInvokable request) => request is not IOutgoingGrainCallFilter && !IsOneWay(request);

    private static CallSource SourceOf(IOutgoingGrainCallContext context) => new(
        (context.SourceId ?? CallingGrain.Id) is { } source && !source.IsClient() && !source.IsSystemTarget() ? source.Type : null,
        OrleansTypes.IsOfTransactions(context.Request.GetInterfaceType()),
        RequestContext.Get(SwitchKey) as ulong?)
    {
        IsTick = context.Request.GetInterfaceType() == typeof(IRemindable),
    };

    // During a deployment, a class may exist only in other clusters.
    private bool IsGlobal(GrainType type) => Types.KindOf(type) switch
    {
        GrainKind.Global => true,
        GrainKind.NotDeployed => isSilo && Silo.View.IsReportedAsGlobal(type),
        _ => false,
    };

    // A grain that is not global gets the events of a stream in the cluster where it has subscribed.
    private string? FindOtherClusterOfSubscriber(IOutgoingGrainCallContext context)
    {
        if (!isSilo || RequestContext.Get(StreamGrains.ClusterKey) is not string cluster || cluster == Silo.State.Cluster)
        {
            return null;
        }

        var type = context.TargetId.Type;
        var hasOneActivation = IsGlobal(type) && !Silo.View.Settings.IsOff(type);
        return hasOneActivation || !StreamGrains.IsDelivery(context.Request) ? null : cluster;
    }

    private Task CallInAsync(string cluster, IOutgoingGrainCallContext context)
    {
        var call = Describe(context, context.Request.GetCancellationToken());
        call.Cluster = cluster;
        return RelayAsync(context, call);
    }

    // The mark passes through grains that are not being switched, such as stateless workers.
    private void MarkIfSwitchWaits(IOutgoingGrainCallContext context)
    {
        if (isSilo && (context.SourceId ?? CallingGrain.Id) is { } source && Types.Contains(source.Type) && Silo.View is var view
            && view.Settings.IsSwitching(source.Type))
        {
            RequestContext.Set(SwitchKey, view.Revision);
        }
    }

    private async Task CallDirectlyAsync(IOutgoingGrainCallContext context)
    {
        var cancellation = context.Request.GetCancellationToken();
        Stale?.Forget(context.TargetId);
        try
        {
            await context.Invoke();
        }
        catch (NotOwnerException refusal) when (refusal.Grain == context.TargetId)
        {
            // A transaction has counted this call, and would wait for it in vain.
            Router.Forget(context.TargetId);
            await (context.Request is IOutgoingGrainCallFilter
                ? throw new GlobalGrainUnavailableException(refusal.Grain, refusal.Reason)
                : RelayAsync(context, Describe(context, cancellation)));
        }
        catch (OrleansException unplaced) when (OrleansTypes.IsUnplaced(unplaced, context.TargetId) && CanRepeat(context.Request)
            && !Silo.State.StaysOff(context.TargetId.Type))
        {
            Router.Forget(context.TargetId);
            await RelayAsync(context, Describe(context, cancellation));
        }
    }

    private RelayedCall Describe(IOutgoingGrainCallContext context, CancellationToken cancellation)
    {
        var isAwaited = !IsOneWay(context.Request);
        var call = new RelayedCall
        {
            Target = context.TargetId,
            Interface = context.InterfaceType,
            Options = OptionsOf(context.Request),
            Request = context.Request,
            Context = [.. RequestContext.Entries],
            Version = (context.Grain as GrainReference)?.InterfaceVersion ?? 0,
            Caller = isSilo ? Contexts?.GrainContext.GrainId : null,
            Source = SourceOf(context),
            Origin = CallingGrain.OriginOf(context),
            RoutingTimeout = StreamGrains.IsDelivery(context.Request) ? messaging.ResponseTimeout : null,
            WaitsForAcknowledgement = isAwaited && messaging.WaitForCancellationAcknowledgement,

            // With the second option, Orleans cancels a call that has timed out at its next status update. Those are not relayed.
            CancelsOnTimeout = isAwaited && (messaging.CancelRequestOnTimeout || messaging.CancelUnknownRequestOnStatusUpdate),
        };

        // Orleans checks the token of a one-way call only before it sends the call.
        cancellation.ThrowIfCancellationRequested();
        var timeout = context.Request.GetDefaultResponseTimeout() ?? messaging.ResponseTimeout;
        return call.Begin(timeout, Time, isAwaited ? cancellation : CancellationToken.None);
    }

    private Task RelayAsync(IOutgoingGrainCallContext context, RelayedCall call) =>
        call.Request is not IOutgoingGrainCallFilter own ? AnswerAsync(context, call) : RelayWithOwnFilterAsync(context, call, own);

    private async Task RelayWithOwnFilterAsync(IOutgoingGrainCallContext context, RelayedCall call, IOutgoingGrainCallFilter own)
    {
        if (isSilo && await Router.IsOffAfterStartAsync(call))
        {
            await CallDirectlyAsync(context);
        }
        else
        {
            // Orleans would run the request's own filter after this one. It must run once, around all attempts.
            await own.Invoke(new CallContext(context, call, () => AnswerAfterOwnFilterAsync(context, call)));
        }
    }

    // That filter may have added to the request context, for example a token.
    private Task AnswerAfterOwnFilterAsync(IOutgoingGrainCallContext context, RelayedCall call)
    {
        call.Context = [.. RequestContext.Entries];
        return AnswerAsync(context, call);
    }

    private async Task AnswerAsync(IOutgoingGrainCallContext context, RelayedCall call)
    {
        var sent = isSilo ? Router.RouteAsync(call) : SendFromClientAsync(call);
        var response = call.IsOneWay ? OneWayCalls.Watch(sent, call, services) : await sent;
        if (response.Exception is { } exception)
        {
            ExceptionDispatchInfo.Throw(exception);
        }

        context.Response = response;
    }

    private async Task<Response> SendFromClientAsync(RelayedCall call)
    {
        try
        {
            return await Delivery.SendToSiloAsync(call);
        }
        catch (UnauthorizedAccessException refusal) when (ClientRequest.WasRefusedAsNotGlobal(refusal, call.Target)
            && call.Request is not IOutgoingGrainCallFilter)
        {
            // A client reloads its manifest only once a minute, so it learns late that a class is no longer global.
            return await Delivery.SendPlainAsync(call);
        }
    }
}
