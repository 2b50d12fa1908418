using System.Collections.Concurrent;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Comparison.Streams;

/// <summary>An event. Its timestamp is valid in all silos, because they share a process.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Comparison.TimedEvent")]
internal sealed record TimedEvent(
    [property: Id(0)] Guid Producer, [property: Id(1)] int Number, [property: Id(2)] long SentAt, [property: Id(3)] byte[] Payload);

[Alias("MultiDc.Comparison.IConsumerGrain")]
internal interface IConsumerGrain : IGrainWithStringKey;

/// <summary>The consumer of one stream, for every provider. It only records that an event has arrived.</summary>
[ImplicitStreamSubscription(Namespace)]
internal sealed class ConsumerGrain(ConcurrentDictionary<Guid, ProducerLedger> ledgers)
    : Orleans.Grain, IConsumerGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "bench";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<TimedEvent>().ResumeAsync(HandleAsync);

    private async Task HandleAsync(TimedEvent item, StreamSequenceToken? token)
    {
        if (ledgers.TryGetValue(item.Producer, out var ledger))
        {
            await ledger.HandlerGate;
            ledger.RecordArrival(item);
        }
    }
}
