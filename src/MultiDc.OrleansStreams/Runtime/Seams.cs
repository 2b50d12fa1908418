using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

// The parts that need Orleans. The simulation replaces them, and runs the rest.

/// <summary>Carries requests to streams.</summary>
internal interface IStreamTransport
{
    /// <summary>Makes one attempt. A failure is a reply, not an exception.</summary>
    Task<StreamReply> SendAsync(StreamName stream, StreamRequest request);

    /// <summary>Starts work that must have neither the scheduler nor the request context of the caller.</summary>
    void Detach(Func<Task> work);
}

/// <summary>The grain of a stream, as its <see cref="StreamLoop"/> sees it.</summary>
internal interface IStreamHost : IDeployment
{
    /// <summary>False once the lease or the claim has ended.</summary>
    bool IsOwner { get; }

    /// <summary>How long a delivery may take before the consumer is asked for its progress.</summary>
    TimeSpan ProgressPeriod { get; }

    /// <summary>Runs the application's stream filter, which may throw.</summary>
    bool ShouldDeliver(Subscriber subscriber, StreamEvent candidate);

    /// <summary>Makes one attempt, which stays open while the handler runs. A failure is a reply, not an exception.</summary>
    Task<DeliveryReply> DeliverAsync(Delivery delivery);

    /// <summary>The consumer answers while its handler runs. A failure is an answer, not an exception.</summary>
    Task<DeliveryProgress> FindProgressAsync(Delivery delivery);

    /// <summary>The event as text for operators. Null if this silo cannot read it.</summary>
    string? Describe(StreamEvent parked);

    void Deactivate(string reason);
}

/// <summary>The application's handler of a subscription.</summary>
internal interface IEventHandler
{
    bool TakesBatches { get; }

    Task HandleAsync(ArraySegment<DeliveredEvent> events);

    Task ReportAsync(Exception problem);

    /// <summary>Reacts to an exception of the other two methods.</summary>
    void OnFailure(Exception exception);
}
