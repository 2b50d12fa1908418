using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using Orleans.Providers;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Orleans' optional packages for streams and broadcast channels.</summary>
internal static class OrleansStreaming
{
    public static readonly NamedPackage Package = new("Orleans.Streaming");
    public static readonly NamedPackage Channels = new("Orleans.BroadcastChannel");
    public static readonly NamedType PubSubGrain = Package.Declare("Orleans.Streams.PubSubRendezvousGrain");
    public static readonly NamedType PubSubState = Package.Declare("Orleans.Streams.PubSubGrainState");

    private const int RegisteredArgument = 2;
    private const int ListedArgument = 1;

    private static readonly NamedType PubSub = Package.Declare("Orleans.Streams.IPubSubRendezvousGrain");
    private static readonly NamedMember Register = PubSub.Call<GrainId>("RegisterConsumer", RegisteredArgument);
    private static readonly NamedMember List = PubSub.Call<GrainId>("GetAllSubscriptions", ListedArgument);
    private static readonly NamedType Provider = Package.Declare("Orleans.Streams.IStreamProvider");
    private static readonly NamedType PersistentProvider = Package.Declare("Orleans.Providers.Streams.Common.PersistentStreamProvider");
    private static readonly NamedType Adapter = Package.Declare("Orleans.Streams.IQueueAdapter");
    private static readonly NamedMember Publish = Adapter.Declare("QueueMessageBatchAsync", static member => member is MethodInfo);
    private static readonly NamedType StreamConsumer = Package.Declare("Orleans.Streams.IStreamConsumerExtension");
    private static readonly NamedType ChannelConsumer = Channels.Declare("Orleans.BroadcastChannel.IBroadcastChannelConsumerExtension");
    private static readonly NamedType ChannelProvider = Channels.Declare("Orleans.BroadcastChannel.IBroadcastChannelProvider");
    private static readonly NamedType DefaultChannelProvider = Channels.Declare("Orleans.BroadcastChannel.BroadcastChannelProvider");
    private static readonly NamedMember ChannelGrains = DefaultChannelProvider.Value<IGrainFactory>("_grainFactory");

    private static readonly NamedMember ProviderAdapter =
        PersistentProvider.Declare("queueAdapter", static member => member is FieldInfo held && Adapter.Is(held.FieldType));

    public static bool IsBroadcast(IGrainCallContext call) => call.InterfaceName == ChannelConsumer.FullName;

    public static bool IsDelivery(IGrainCallContext call) => call.InterfaceName == StreamConsumer.FullName;

    /// <summary>The grain that a call subscribes to a stream, or whose subscriptions it lists to resume them. Otherwise null.</summary>
    public static GrainId? ConsumerOf(IGrainCallContext call)
    {
        if (call.InterfaceName != PubSub.FullName || (call.MethodName != Register.Name && call.MethodName != List.Name))
        {
            return null;
        }

        var position = call.MethodName == Register.Name ? RegisteredArgument : ListedArgument;
        return call.Request.GetArgument(position) is GrainId { IsDefault: false } consumer ? consumer : null;
    }

    public static string[] ProviderNamesIn(IServiceCollection services) => NamesOf(Provider, services);

    public static string[] ChannelNamesIn(IServiceCollection services) => NamesOf(ChannelProvider, services);

    /// <summary>
    /// Runs an action in the publisher's context before each write to a persistent stream provider. No call filter or diagnostic event
    /// sees these writes. This does nothing if the provider is not initialized yet, or is already observed.
    /// </summary>
    public static void ObservePublishing(IServiceProvider services, string name, Action onPublish)
    {
        var provider = services.GetRequiredKeyedService(Provider.Type, name);
        if (PersistentProvider.Type.IsInstanceOfType(provider)
            && ProviderAdapter.Get<object?>(provider) is { } inner and not ObservedService)
        {
            var proxyType = inner is IControllable ? typeof(ControllableAdapter) : typeof(ObservedService);
            ProviderAdapter.Set(provider, Observe(Adapter.Type, proxyType, inner, (method, _) =>
            {
                if (method.Name == Publish.Name)
                {
                    onPublish();
                }
            }));
        }
    }

    /// <summary>
    /// Runs an action in the publisher's context for each subscriber of a broadcast, before any of them is called. Its exception reaches
    /// the publisher, whereas Orleans by default only logs that of a call filter.
    /// </summary>
    public static void ObserveBroadcasts(IServiceProvider services, string name, Action<GrainId> onSubscriber)
    {
        var provider = services.GetRequiredKeyedService(ChannelProvider.Type, name);
        if (DefaultChannelProvider.Type.IsInstanceOfType(provider))
        {
            var inner = ChannelGrains.Get<IGrainFactory>(provider);
            ChannelGrains.Set(provider, Observe(typeof(IGrainFactory), typeof(ObservedService), inner, (_, arguments) =>
            {
                if (arguments is [GrainId subscriber, ..])
                {
                    onSubscriber(subscriber);
                }
            }));
        }
    }

    private static string[] NamesOf(NamedType service, IServiceCollection services) =>
        [.. services.Where(one => service.Is(one.ServiceType)).Select(static one => one.ServiceKey).OfType<string>().Distinct()];

    private static ObservedService Observe(Type service, Type proxyType, object inner, Action<MethodInfo, object?[]?> onCall)
    {
        var proxy = (ObservedService)DispatchProxy.Create(service, proxyType);
        proxy.Inner = inner;
        proxy.OnCall = onCall;
        return proxy;
    }

    internal class ObservedService : DispatchProxy
    {
        public object Inner { get; set; } = null!;

        public Action<MethodInfo, object?[]?> OnCall { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            OnCall(targetMethod!, args);
            return targetMethod!.Invoke(Inner, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
        }
    }

    // The provider passes commands to an adapter only if it has this interface.
    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
    internal class ControllableAdapter : ObservedService, IControllable
    {
        public Task<object?> ExecuteCommand(int command, object? arg) => ((IControllable)Inner).ExecuteCommand(command, arg);
    }
}
