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

    public static string[] ProviderNamesIn(IServiceCollection services) =>
        [.. services.Where(static one => Provider.Is(one.ServiceType)).Select(static one => one.ServiceKey).OfType<string>().Distinct()];

    /// <summary>
    /// Runs an action in the publisher's context before each write to a persistent stream provider. No call filter or diagnostic event
    /// sees these writes. This does nothing if the provider is not initialized yet, or is already observed.
    /// </summary>
    public static void ObservePublishing(IServiceProvider services, string name, Action onPublish)
    {
        var provider = services.GetRequiredKeyedService(Provider.Type, name);
        if (PersistentProvider.Type.IsInstanceOfType(provider)
            && ProviderAdapter.Get<object?>(provider) is { } inner and not ObservedAdapter)
        {
            var proxyType = inner is IControllable ? typeof(ControllableAdapter) : typeof(ObservedAdapter);
            var proxy = (ObservedAdapter)DispatchProxy.Create(Adapter.Type, proxyType);
            proxy.Inner = inner;
            proxy.OnPublish = onPublish;
            ProviderAdapter.Set(provider, proxy);
        }
    }

    internal class ObservedAdapter : DispatchProxy
    {
        public object Inner { get; set; } = null!;

        public Action OnPublish { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == Publish.Name)
            {
                OnPublish();
            }

            return targetMethod.Invoke(Inner, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
        }
    }

    // The provider passes commands to an adapter only if it has this interface.
    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
    internal class ControllableAdapter : ObservedAdapter, IControllable
    {
        public Task<object?> ExecuteCommand(int command, object? arg) => ((IControllable)Inner).ExecuteCommand(command, arg);
    }
}
