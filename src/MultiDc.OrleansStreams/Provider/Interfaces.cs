using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using Orleans.Concurrency;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>A stream. Its key is a <see cref="StreamName"/>.</summary>
[Alias("MultiDc.IStreamGrain"), GrainInterfaceType("multidc.stream")]
internal interface IStreamGrain : IGrainWithStringKey
{
    [Alias("Handle")]
    Task<StreamReply> HandleAsync(StreamRequest request);
}

/// <summary>Receives events in a grain, in turn with its other calls.</summary>
[Alias("MultiDc.IStreamExtension"), GrainInterfaceType("multidc.stream.extension"), StreamDelivery]
internal interface IStreamExtension : IGrainExtension
{
    [Alias("Deliver")]
    Task<DeliveryReply> DeliverAsync(Delivery delivery);
}

/// <summary>Receives events in a client. Calls interleave, so that a slow subscription does not delay the others.</summary>
[Alias("MultiDc.IStreamObserver"), GrainInterfaceType("multidc.stream.observer"), StreamDelivery]
internal interface IStreamObserver : IGrainObserver
{
    [Alias("Deliver"), AlwaysInterleave]
    Task<DeliveryReply> DeliverAsync(Delivery delivery);
}
