using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Health;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.CodeGeneration;
using Orleans.Configuration;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Placement;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.Serializers;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Hands calls to Orleans in this cluster. It skips the outgoing filters, because those have run at the caller.</summary>
internal sealed class ClusterDelivery(IServiceProvider services, Type runtimeType) : IClusterDelivery
{
    // A client chooses its gateway by the target's id.
    private const int RelayGrains = 32;

    // The share of a call's timeout in which a client looks for a gateway. It is small, so that calls to a lost cluster still fail early.
    private const double GatewaySearchShare = 0.1;

    private static readonly TimeSpan GatewayPause = TimeSpan.FromMilliseconds(100);

    // Orleans lets a one-way call wait at its grain without a limit.
    private static readonly TimeSpan OneWayPatience = TimeSpan.FromHours(2);

    private int openCalls;

    public bool HasOpenCalls => Volatile.Read(ref openCalls) > 0;

    private IGrainFactory Grains => field ??= services.GetRequiredService<IGrainFactory>();

    private StaleAddresses? Stale => field ??= services.GetService<StaleAddresses>();

    // Whom Orleans names as the sender of a message from here: the current grain, or else this process's own client.
    private GrainId Sender => Contexts.GrainContext.GrainId;

    private IGrainContextAccessor Contexts => field ??= services.GetRequiredService<IGrainContextAccessor>();

    private IGrainReferenceRuntime Runtime => field ??= CreateRuntime([]);

    private Action<GrainReference, IResponseCompletionSource, IInvokable, InvokeMethodOptions> SendRequest =>
        field ??= OrleansRuntime.SenderOf(Runtime);

    // Null in a client.
    private LocalSilo? Silo => field ??= services.GetService<LocalSilo>();

    private MessagingOptions Messaging => field ??= Silo is null
        ? services.GetRequiredService<IOptions<ClientMessagingOptions>>().Value
        : services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value;

    private CallerCancellation Cancellation => field ??= new(services, Messaging);

    public IGrainReferenceRuntime CreateRuntime(IEnumerable<IOutgoingGrainCallFilter> filters) =>
        (IGrainReferenceRuntime)ActivatorUtilities.CreateInstance(services, runtimeType, filters);

    /// <summary>Null if any version of the interface can serve the call.</summary>
    public VersionNeed? NeedOf(RelayedCall call)
    {
        if (call.Version == 0)
        {
            return null;
        }

        var strategy = OrleansRuntime.CompatibilityOf(services, call.Interface);
        var type = GenericGrainInterfaceType.TryParse(call.Interface, out var named) ? named.GetGenericGrainType().Value : call.Interface;
        return new($"{type}", call.Version, current => strategy.IsCompatible(call.Version, current));
    }

    /// <param name="call">The call.</param>
    /// <param name="isPlain">True if the receiver may not know an <see cref="Envelope"/>.</param>
    public async Task<Attempt> DeliverAsync(RelayedCall call, bool isPlain = false)
    {
        Interlocked.Increment(ref openCalls);
        try
        {
            // Orleans would log the rejection, although the client is usually just in another cluster.
            if (call.Target.IsClient() && !await OrleansRuntime.IsClientConnectedAsync(services, call.Target))
            {
                return new(Response.FromException(OrleansRuntime.ClientNotAvailable(call.Target)));
            }

            if (call.Target.IsClient() && !call.IsOneWay && MustCallObserversFromGrain())
            {
                return new(await SendToSiloAsync(call).ConfigureAwait(false));
            }

            if (isPlain && call.Request is not IOutgoingGrainCallFilter)
            {
                return new(await SendPlainAsync(call).ConfigureAwait(false));
            }

            return new(await SendInEnvelopeAsync(call));
        }
        catch (NotOwnerException refusal) when (refusal.Grain == call.Target)
        {
            return refusal.IsSiloStopping && TryAskForThisSilo()
                ? await DeliverAsync(call, isPlain).ConfigureAwait(false)
                : Attempt.Refused(refusal.Reason);
        }
        catch (OrleansException unplaced) when (!isPlain && OrleansTypes.IsUnplaced(unplaced, call.Target))
        {
            return Attempt.Refused(unplaced.Message);
        }
        catch (Exception exception)
        {
            return new(Response.FromException(exception));
        }
        finally
        {
            Interlocked.Decrement(ref openCalls);
        }
    }

    /// <summary>Sends the request as Orleans would. A one-way call gets a response only during a switch, which may refuse it.</summary>
    public Task<Response> SendPlainAsync(RelayedCall call) => Cancellation.SendAsync(call, call.Request, async () =>
    {
        var isSwitching = Silo is { } silo && !call.Target.IsClient() && silo.View.Settings.IsSwitching(call.Target.Type);
        var options = isSwitching ? call.Options & ~InvokeMethodOptions.OneWay : call.Options;
        OriginalCaller.Announce(call, Sender);
        var result = await Runtime.InvokeMethodAsync<object>(ReferenceTo(call), call.Request, options).ConfigureAwait(false);
        return result is null ? Response.Completed : Response.FromResult(result);
    });

    /// <summary>Lets a silo's relay grain route the call of a client, or make a call to an observer.</summary>
    public async Task<Response> SendToSiloAsync(RelayedCall call)
    {
        // A silo has no gateway, and serializes nothing for its own relay. The observer itself may have thrown what looks like a rejection.
        var isClient = Silo is null;
        var relay = RelayFor(call.Target);
        var search = (call.Remaining < Messaging.ResponseTimeout ? call.Remaining : Messaging.ResponseTimeout) * GatewaySearchShare;
        var reserve = call.Remaining - search;
        while (true)
        {
            var request = new ClientRequest { Call = call, Timeout = call.Remaining };
            try
            {
                await Runtime.InvokeMethodAsync(relay, request, InvokeMethodOptions.None).ConfigureAwait(false);
                return request.Response!;
            }
            catch (OrleansException rejection) when (rejection is ConnectionFailedException or OrleansMessageRejectionException
                && isClient && !request.WasSerialized && call.Remaining > reserve)
            {
                // Orleans has dropped the message. It reloads its list when the last gateway that it knows is gone, but does not wait.
                await Task.Delay(GatewayPause, TimeProvider.System, call.Cancellation).ConfigureAwait(false);
            }
            catch (OrleansException rejection) when (OrleansTypes.IsUnplaced(rejection, relay.GrainId)
                || (isClient && OrleansGateways.IsRejectedByStoppingSilo(rejection)))
            {
                // The gateway is stopping, and has not passed the call to any relay grain.
                if (call.Remaining <= reserve)
                {
                    throw new GlobalGrainUnavailableException(call.Target, $"no silo of this cluster takes calls: {rejection.Message}");
                }

                await Task.Delay(GatewayPause, TimeProvider.System, call.Cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Names the relay's type, because a client that reloads its manifest while the last silo stops cannot resolve it.</summary>
    public GrainReference RelayFor(GrainId target) => RelayAt(target.GetUniformHashCode() % RelayGrains);

    /// <summary>Asks on the route that a client's calls take.</summary>
    public async Task<Readiness> AskReadinessAsync(int relay) =>
        (await Runtime.InvokeMethodAsync<Readiness>(RelayAt(relay), new ReadinessRequest(), InvokeMethodOptions.None))!;

    private GrainReference RelayAt(long number)
    {
        var key = GrainIdKeyExtensions.CreateIntegerKey(number);
        return (GrainReference)Grains.GetGrain<IRelayGrain>(GrainId.Create(GrainType.Create(RelayGrain.TypeName), key));
    }

    private Task<Response> SendInEnvelopeAsync(RelayedCall call)
    {
        Stale?.Forget(call.Target);
        RequestContext.Remove(OriginalCaller.Key);
        var envelope = new Envelope
        {
            Inner = call.Request,
            Timeout = call.IsOneWay ? OneWayPatience : CallerCancellation.TimeoutOf(call),
            Caller = call.Caller == Sender ? null : call.Caller,
            Call = call,
        };
        return Cancellation.SendAsync(call, envelope, async () =>
        {
            // A transactional request needs the whole response, and the sender of a one-way call must learn of a refusal.
            var response = ResponseCompletionSourcePool.Get();
            SendRequest(ReferenceTo(call), response, envelope, call.Options & ~InvokeMethodOptions.OneWay);
            return await response.AsValueTask().ConfigureAwait(false);
        });
    }

    // A silo that hosts MultiDc and enforces permissions disconnects a client that responds to anything but a grain.
    private bool MustCallObserversFromGrain() => services.HostsMultiDc() && Sender.IsClient();

    // A silo is still active while it hands over its grains. Orleans may choose it again and again, not least because it is getting empty.
    private bool TryAskForThisSilo()
    {
        var self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var isStopping = services.GetRequiredService<LocalSilo>().State.IsStopping;
        if (isStopping || self.Equals(RequestContext.Get(IPlacementDirector.PlacementHintKey)))
        {
            return false;
        }

        RequestContext.Set(IPlacementDirector.PlacementHintKey, self);
        return true;
    }

    // With the caller's version, Orleans chooses among the silos of this cluster as it does for a local caller.
    private GrainReference ReferenceTo(RelayedCall call)
    {
        var local = (GrainReference)Grains.GetGrain(call.Target, call.Interface);
        if (call.Version == 0 || call.Version == local.InterfaceVersion)
        {
            return local;
        }

        var shared = new GrainReferenceShared(
            call.Target.Type, call.Interface, call.Version, Runtime, InvokeMethodOptions.None, services.GetRequiredService<CodecProvider>(),
            services.GetRequiredService<CopyContextPool>(), services);
        return new VersionedReference(shared, call.Target.Key);
    }

    private sealed class VersionedReference(GrainReferenceShared shared, IdSpan key) : GrainReference(shared, key);
}
