using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.Hosting;
using MultiDc.Client.OrleansInternals;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Health;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.CodeGeneration;
using Orleans.Metadata;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// The first incoming filter. It shows the other filters the original request and caller, puts the guard around global grains, and takes
/// the calls that clients send to the relay. It asks for other services late, because they need the filters.
/// </summary>
internal sealed class IncomingFilter(IServiceProvider services) : IIncomingGrainCallFilter, IConfigureGrainContextProvider
{
    private const string Finishing = "it is finishing its transactions before it is deactivated";

    private DirectoryHandover Handover => field ??= services.GetRequiredService<DirectoryHandover>();

    private ActivationGuard Guard => field ??= services.GetRequiredService<ActivationGuard>();

    private GlobalTypes Types => field ??= services.GetRequiredService<GlobalTypes>();

    private CallRouter Router => field ??= services.GetRequiredService<CallRouter>();

    // A silo that hosts MultiDc keeps clients from Orleans' own interfaces. The owner's silo may not host it.
    private IIncomingGrainCallFilter[] AccessFilters => field ??=
        [.. services.GetServices<IIncomingGrainCallFilter>().Where(HostedAccess.IsAccessFilter)];

    /// <summary>The application can insert a filter before this one when it registers its services.</summary>
    public static void MoveToFront(List<IIncomingGrainCallFilter> filters)
    {
        var own = filters.Single(static filter => ApplicationFilters.TypeOf(filter) == typeof(IncomingFilter));
        filters.Remove(own);
        filters.Insert(0, own);
    }

    public Task Invoke(IIncomingGrainCallContext context)
    {
        var isFromClient = ClientIds.IsExternal(context.SourceId);
        if (isFromClient)
        {
            DropClaimsOfClient(context);
        }

        OriginalCaller.Show(context);
        if (context.Request is ClientRequest { Call: var relayed })
        {
            RequireOriginal(relayed.Request);
            return relayed.Target.IsClient() && !isFromClient
                ? CallObserverAsync(context, relayed)
                : RouteAsync(context, relayed.AcceptFrom(context.SourceId), 0);
        }

        var envelope = context.Request as Envelope;
        if (envelope is not null)
        {
            RequireOriginal(isFromClient ? envelope : envelope.Inner);
            IncomingCalls.ShowRequest(context, envelope.Inner);
            if (envelope.Caller is { } caller)
            {
                IncomingCalls.ShowSource(context, caller);
            }
        }

        if (context.Request is ReadinessRequest)
        {
            context.Response = Response.FromResult(Readiness.OfSilo(services.GetRequiredService<LocalSilo>().State));
            return Task.CompletedTask;
        }

        if (context.Grain is HandoverGrain || StreamGrains.IsProgressQuestion(context.Request))
        {
            return ServePeerAsync(context);
        }

        if (StreamGrains.CarriesEvents(context.Request))
        {
            services.GetRequiredService<DeliveryContext>().Show(context);
        }

        if (!Types.Contains(context.TargetId.Type) || context.TargetContext.GetComponent<Ownership>() is not { } ownership)
        {
            return context.Invoke();
        }

        if ((envelope?.Timeout ?? context.Request.GetDefaultResponseTimeout()) is { } timeout && IsAwaited(context.Request))
        {
            ownership.NoteCallerTimeout(timeout);
        }

        // Only a transactional call in an envelope has a sender that can retry it.
        return envelope is not null && OrleansTransactions.Describe(envelope.Inner) is { } call
            ? InvokeInTransactionAsync(context, ownership, call)
            : Guard.InvokeAsync(context, ownership);
    }

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        // The given properties may be those of another silo, which has yet to be upgraded.
        var local = services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest.Grains;
        configurator = local.TryGetValue(GrainType.Create(GlobalTypes.NameOf(grainType)), out var own) && GlobalTypes.IsGlobal(own)
            ? Guard
            : null;
        return configurator is not null;
    }

    // A request inside another wrapper would reach the application's filters in disguise.
    private static void RequireOriginal(IInvokable request)
    {
        if (request is Envelope or ClientRequest)
        {
            throw new UnauthorizedAccessException("Only a silo may wrap a request for a global grain.");
        }
    }

    // A stream would wait for hours, but retries a delivery that was cut off.
    private static bool IsAwaited(IInvokable request) =>
        (request is not IRequest call || (call.Options & InvokeMethodOptions.OneWay) == 0) && !StreamGrains.IsDelivery(request);

    // The application's filters are skipped, because they may demand a user.
    private static async Task ServePeerAsync(IIncomingGrainCallContext context)
    {
        if (ClientIds.IsExternal(context.SourceId))
        {
            throw new UnauthorizedAccessException($"Only a silo may call {context.MethodName}.");
        }

        context.Response = await context.Request.Invoke();
    }

    // A client can write anything into its request context, and an observer passes on what its own caller had there.
    private void DropClaimsOfClient(IIncomingGrainCallContext context)
    {
        if (RequestContext.Get(ActivationGuard.InvitationKey) is not null && context.TargetContext.GetComponent<Ownership>() is { } invited)
        {
            Guard.RefuseInvitationOfClient(invited);
        }

        RequestContext.Remove(ActivationGuard.InvitationKey);
        RequestContext.Remove(OutgoingFilter.SwitchKey);
        RequestContext.Remove(StreamGrains.ClusterKey);
    }

    private async Task CallObserverAsync(IIncomingGrainCallContext context, RelayedCall call) =>
        context.Response = await services.GetRequiredService<ClusterDelivery>().SendPlainAsync(call);

    private async Task InvokeInTransactionAsync(IIncomingGrainCallContext context, Ownership ownership, TransactionCall call)
    {
        // The first check keeps a refused call from counting as open in the group.
        var group = Handover.GroupOf(ownership, call);
        if (ownership.Transactions.Refuses(call) || !group.TryEnter(call))
        {
            throw new NotOwnerException(ownership.Grain, Finishing);
        }

        if (!ownership.Transactions.TryEnter(call))
        {
            group.Leave(call);
            throw new NotOwnerException(ownership.Grain, Finishing);
        }

        try
        {
            await Guard.InvokeAsync(context, ownership);
        }
        finally
        {
            ownership.Transactions.Leave(call);
            group.Leave(call);
        }
    }

    private async Task RouteAsync(IIncomingGrainCallContext context, RelayedCall call, int passedFilters)
    {
        if (!Types.Contains(call.Target.Type))
        {
            throw ClientRequest.RefuseAsNotGlobal(call.Target);
        }

        if (passedFilters < AccessFilters.Length)
        {
            await AccessFilters[passedFilters].Invoke(new CallContext(context, call, () => RouteAsync(context, call, passedFilters + 1)));
        }
        else
        {
            // Outside this grain, the message has a client's id as its sender, in case the receiver ignores the original caller.
            var routed = Task.Run(() => Router.RouteAsync(call));
            context.Response = call.IsOneWay ? OneWayCalls.Watch(routed, call, services) : await routed;
        }
    }
}
