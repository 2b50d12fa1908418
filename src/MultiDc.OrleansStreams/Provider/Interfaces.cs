using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using Orleans.Concurrency;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>A stream. Its key is a <see cref="StreamName"/>.</summary>
[Alias("MultiDc.IStreamGrain"), GrainInterfaceType(References.Stream)]
internal interface IStreamGrain : IGrainWithStringKey
{
    [Alias("Handle")]
    Task<StreamReply> HandleAsync(StreamRequest request);
}

/// <summary>Receives events in a grain, in turn with its other calls.</summary>
[Alias("MultiDc.IStreamExtension"), GrainInterfaceType(References.Extension), StreamDelivery]
internal interface IStreamExtension : IGrainExtension
{
    [Alias("Deliver"), ResponseTimeout(References.DeliveryTimeout)]
    Task<DeliveryReply> DeliverAsync(Delivery delivery);

    /// <inheritdoc cref="Runtime.Receiver.FindProgress"/>
    [Alias("FindProgress"), AlwaysInterleave]
    Task<Position?> FindProgressAsync(Guid subscription, long epoch);
}

/// <summary>Receives events in a client. Calls interleave, so that a slow subscription does not delay the others.</summary>
[Alias("MultiDc.IStreamObserver"), GrainInterfaceType(References.Observer), StreamDelivery]
internal interface IStreamObserver : IGrainObserver
{
    [Alias("Deliver"), AlwaysInterleave, ResponseTimeout(References.DeliveryTimeout)]
    Task<DeliveryReply> DeliverAsync(Delivery delivery);

    /// <inheritdoc cref="Runtime.Receiver.FindProgress"/>
    [Alias("FindProgress"), AlwaysInterleave]
    Task<Position?> FindProgressAsync(Guid subscription, long epoch);
}

/// <summary>Creates references by the names of their interfaces. The generic <c>GetGrain</c> reads attributes on every call.</summary>
internal static class References
{
    public const string Stream = "multidc.stream";
    public const string Extension = "multidc.stream.extension";
    public const string Observer = "multidc.stream.observer";

    /// <summary>By default, Orleans replaces an activation whose call has run this long.</summary>
    public const string DeliveryTimeout = "02:00:00";

    private static readonly GrainInterfaceType StreamType = GrainInterfaceType.Create(Stream);
    private static readonly GrainInterfaceType ExtensionType = GrainInterfaceType.Create(Extension);
    private static readonly GrainInterfaceType ObserverType = GrainInterfaceType.Create(Observer);

    public static IStreamGrain GetStream(this IGrainFactory grains, GrainId id) => (IStreamGrain)grains.GetGrain(id, StreamType);

    public static IStreamExtension GetConsumer(this IGrainFactory grains, GrainId id) =>
        (IStreamExtension)grains.GetGrain(id, ExtensionType);

    public static IStreamObserver GetClient(this IGrainFactory grains, GrainId id) => (IStreamObserver)grains.GetGrain(id, ObserverType);
}
