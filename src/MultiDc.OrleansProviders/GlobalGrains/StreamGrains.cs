using System.Collections.Concurrent;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>
/// What global grains know about the package MultiDc.OrleansStreams. Each of its streams is a global grain that has no home, and that
/// cannot be turned off.
/// </summary>
internal static class StreamGrains
{
    public const string TypeName = "multidc.stream";

    /// <summary>In the request context of a delivery: the cluster in which the consumer has subscribed.</summary>
    public const string ClusterKey = "multidc.subscriber";

    private static readonly ConcurrentDictionary<Type, bool> Deliveries = new();

    public static GrainType Type { get; } = GrainType.Create(TypeName);

    public static bool IsDelivery(IInvokable? request) => request is not null
        && Deliveries.GetOrAdd(request.GetInterfaceType(), static type => type.IsDefined(typeof(StreamDeliveryAttribute), inherit: false));

    /// <summary>True if the only argument is an <see cref="IStreamDelivery"/>.</summary>
    public static bool CarriesEvents(IInvokable request) => request.GetMethodName() == "DeliverAsync" && IsDelivery(request);

    /// <summary>True if a stream asks its consumer how far a delivery has come. The call runs no code of the application.</summary>
    public static bool IsProgressQuestion(IInvokable request) => request.GetMethodName() == "FindProgressAsync" && IsDelivery(request);
}

/// <summary>The events of one call from a stream to a consumer.</summary>
internal interface IStreamDelivery
{
    /// <summary>The serialized request context of the first event. Empty if there is none.</summary>
    byte[] FirstContext { get; }

    /// <summary>Keeps the events before the first one that has another request context.</summary>
    IStreamDelivery CutAtNextContext();
}

/// <summary>Marks the interfaces of consumers. The relay delivers their calls also to grains that are not global.</summary>
[AttributeUsage(AttributeTargets.Interface)]
internal sealed class StreamDeliveryAttribute : Attribute;
