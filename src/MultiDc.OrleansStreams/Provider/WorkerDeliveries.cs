using System.Collections.Concurrent;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>The deliveries that a silo's stateless workers are handling. A question about one can reach any activation.</summary>
internal sealed class WorkerDeliveries
{
    private readonly ConcurrentDictionary<Guid, Receiver> running = new();

    public Position? FindProgress(Guid subscription, long epoch) => running.GetValueOrDefault(subscription)?.FindProgress(epoch);

    public async Task<DeliveryReply> ReceiveAsync(Receiver receiver, Delivery delivery)
    {
        if (!running.TryAdd(delivery.Subscriber.Id, receiver))
        {
            return new(DeliveryStatus.Busy);
        }

        try
        {
            return await receiver.ReceiveAsync(delivery);
        }
        finally
        {
            running.TryRemove(delivery.Subscriber.Id, out _);
        }
    }
}
