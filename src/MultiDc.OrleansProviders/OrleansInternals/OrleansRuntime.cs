using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;
using Orleans.Versions.Compatibility;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>The internals of Orleans' silos and clients.</summary>
internal static class OrleansRuntime
{
    public static readonly NamedPackage Abstractions = new(typeof(ClientNotAvailableException).Assembly.GetName().Name!);
    public static readonly NamedPackage Core = new(typeof(IClusterClient).Assembly.GetName().Name!);
    public static readonly NamedPackage Package = new(typeof(Silo).Assembly.GetName().Name!);

    /// <summary>Startup tasks subscribe to the silo's lifecycle under the name of this type.</summary>
    public static readonly NamedType StartupTask = Package.Declare("Orleans.Hosting.SiloBuilderStartupExtensions+StartupTask");

    /// <summary>The ticks of grain timers pass the incoming call filters as calls of this interface.</summary>
    public static readonly NamedType TimerInvoker = Package.Declare("Orleans.Runtime.IGrainTimerInvoker");

    public static readonly NamedType Message = Core.Declare("Orleans.Runtime.Message");
    public static readonly NamedMember MessageTarget = Message.Value<GrainId>("TargetGrain");

    public static readonly NamedType ReferenceRuntime = Core.Declare("Orleans.Runtime.GrainReferenceRuntime");

    /// <summary>The relay creates runtimes with its own lists of filters. The container supplies the other arguments.</summary>
    public static readonly NamedMember ReferenceRuntimeConstructor = ReferenceRuntime.Declare(
        ConstructorInfo.ConstructorName,
        static member => member is ConstructorInfo { IsPublic: true } constructor
            && constructor.GetParameters().Any(static one => one.ParameterType == typeof(IEnumerable<IOutgoingGrainCallFilter>)));

    private static readonly NamedMember SendRequest =
        ReferenceRuntime.Value<Action<GrainReference, IResponseCompletionSource, IInvokable, InvokeMethodOptions>>("sendRequest");

    private static readonly NamedType LocalDirectory = Package.Declare("Orleans.Runtime.GrainDirectory.LocalGrainDirectory");
    private static readonly NamedMember PartitionOf = LocalDirectory.Method("CalculateGrainDirectoryPartition", typeof(GrainId));
    private static readonly NamedType Directories = Package.Declare("Orleans.Runtime.GrainDirectory.GrainDirectoryResolver");
    private static readonly NamedMember UsesDefaultDirectory = Directories.Method("IsUsingDefaultDirectory", typeof(GrainType));
    private static readonly NamedType RuntimeClient = Package.Declare("Orleans.Runtime.InsideRuntimeClient");
    private static readonly NamedMember Callbacks = RuntimeClient.Value<IDictionary>("callbacks");
    private static readonly NamedMember CallFilters = RuntimeClient.Value<List<IIncomingGrainCallFilter>>("grainCallFilters");
    private static readonly NamedType Callback = Core.Declare("Orleans.Runtime.CallbackData");
    private static readonly NamedMember CallbackMessage = Callback.Value<object>("Message");
    private static readonly NamedMember CancelCallback = Callback.Method("SignalCancellation");
    private static readonly NamedMember MessageBody = Message.Value<object>("BodyObject");
    private static readonly NamedMember MessageSilo = Message.Value<SiloAddress>("TargetSilo");
    private static readonly NamedType Locator = Package.Declare("Orleans.Runtime.GrainDirectory.GrainLocator");
    private static readonly NamedMember LookUpInCache = Locator.Method("TryLookupInCache", typeof(GrainId), null);
    private static readonly NamedMember LookUp = Locator.Method("Lookup", typeof(GrainId));
    private static readonly NamedMember InvalidateCache = Locator.Method("InvalidateCache", typeof(GrainId));
    private static readonly NamedType Cancellation = Core.Declare("Orleans.Runtime.IGrainCallCancellationExtension");
    private static readonly NamedType Activation = Package.Declare("Orleans.Runtime.ActivationData");
    private static readonly NamedMember CancelPendingOperations = Activation.Method("CancelPendingOperations");
    private static readonly NamedMember DehydrationContext = Activation.Value<object>("DehydrationContext");
    private static readonly NamedType Directors = Package.Declare("Orleans.Runtime.Versions.Compatibility.CompatibilityDirectorManager");
    private static readonly NamedMember GetDirector = Directors.Method("GetDirector", typeof(GrainInterfaceType));

    private static readonly NamedMember NewClientNotAvailable =
        Abstractions.Declare(typeof(ClientNotAvailableException).FullName!).Method(ConstructorInfo.ConstructorName, typeof(GrainId));

    public static bool IsCancellation(IGrainCallContext call) => call.InterfaceName == Cancellation.FullName;

    /// <summary>What Orleans calls after the last outgoing filter. Unlike the public methods, it yields the whole response.</summary>
    public static Action<GrainReference, IResponseCompletionSource, IInvokable, InvokeMethodOptions> SenderOf(IGrainReferenceRuntime own) =>
        SendRequest.Get<Action<GrainReference, IResponseCompletionSource, IInvokable, InvokeMethodOptions>>(own);

    /// <summary>
    /// The silo's incoming filters, outermost first. The order of registration cannot ensure a filter's place, so change this list instead.
    /// Do that at the first stage of the silo's lifecycle, before any call arrives.
    /// </summary>
    public static List<IIncomingGrainCallFilter> IncomingFiltersOf(IServiceProvider services) =>
        CallFilters.Get<List<IIncomingGrainCallFilter>>(services.GetRequiredService(RuntimeClient.Type));

    /// <summary>Ends the waits of a deactivation that has begun, as its timeout would. A second <c>Deactivate</c> does not.</summary>
    public static void CancelDeactivationWaits(IGrainContext grain) => CancelPendingOperations.Invoke(grain);

    /// <summary>True if the activation was asked to migrate. Orleans looks for a target only after its lifecycle has stopped.</summary>
    public static bool IsMigrating(IGrainContext grain) => DehydrationContext.Get<object?>(grain) is not null;

    /// <summary>The silo's current compatibility strategy for an interface, which operators can change at run time.</summary>
    public static ICompatibilityDirector CompatibilityOf(IServiceProvider services, GrainInterfaceType type) =>
        (ICompatibilityDirector)GetDirector.Invoke(services.GetRequiredService(Directors.Type), type)!;

    /// <summary>The silo that holds a grain's entry in Orleans' default directory. Null if the grain uses another directory.</summary>
    public static SiloAddress? FindDirectorySilo(IServiceProvider services, GrainId grain)
    {
        if (UsesDefaultDirectory.Invoke(services.GetRequiredService(Directories.Type), grain.Type) is false)
        {
            return null;
        }

        return services.GetService(LocalDirectory.Type) is { } directory ? (SiloAddress?)PartitionOf.Invoke(directory, grain) : null;
    }

    /// <summary>True if this silo awaits the response to a grain call that it has sent to the other, wherever that call is now.</summary>
    public static bool HasCallsTo(IServiceProvider services, SiloAddress other) =>
        Callbacks.Get<IDictionary>(services.GetRequiredService(RuntimeClient.Type)).Values.Cast<object>()
            .Select(CallbackMessage.Get<object>)
            .Any(message => other.Equals(MessageSilo.Get<SiloAddress?>(message)) && !MessageTarget.Get<GrainId>(message).IsSystemTarget());

    /// <summary>Cancels this request at its target, and keeps waiting for the response. It searches the silo's open calls.</summary>
    public static void SignalCancellation(IServiceProvider services, IInvokable request)
    {
        var callback = Callbacks.Get<IDictionary>(services.GetRequiredService(RuntimeClient.Type)).Values.Cast<object>()
            .FirstOrDefault(one => ReferenceEquals(MessageBody.Get<object?>(CallbackMessage.Get<object>(one)), request));
        if (callback is not null)
        {
            CancelCallback.Invoke(callback);
        }
    }

    /// <summary>True if Orleans would find the client of this observer in this cluster.</summary>
    public static async ValueTask<bool> IsClientConnectedAsync(IServiceProvider services, GrainId observer) =>
        await (ValueTask<GrainAddress?>)LookUp.Invoke(services.GetRequiredService(Locator.Type), observer)! is not null;

    public static Exception ClientNotAvailable(GrainId observer) => (Exception)NewClientNotAvailable.Construct(observer);

    /// <summary>Where this silo would send a call without asking the grain directory.</summary>
    public static SiloAddress? FindCachedSilo(IServiceProvider services, GrainId grain)
    {
        object?[] arguments = [grain, null];
        LookUpInCache.Invoke(services.GetService(Locator.Type), arguments);
        return (arguments[1] as GrainAddress)?.SiloAddress;
    }

    public static void ForgetCachedSilo(IServiceProvider services, GrainId grain) =>
        InvalidateCache.Invoke(services.GetService(Locator.Type), grain);
}
