using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>
/// Receives one provider's events in an Orleans client, or in a silo outside any grain. Its subscriptions expire unless it renews them. If
/// one has expired during a network partition, the renewal recreates it after the last handled event.
/// </summary>
internal sealed class ClientConsumer : Consumer, IStreamObserver
{
    private const int RenewalsAtOnce = 256;
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(2);

    public ClientConsumer(DurableStreamProvider provider, CancellationToken stop)
    {
        Name = Subscriber.NameOf(provider.Grains.CreateObjectReference<IStreamObserver>(this).GetGrainId());
        provider.Caller.Transport.Detach(() => RenewAsync(provider, stop));
    }

    public override string Name { get; }

    public Task<DeliveryReply> DeliverAsync(Delivery delivery) => ReceiveAsync(delivery);

    public override Task<IEnumerable<Subscriber>> ListAsync(DurableStreamProvider provider, StreamName stream) =>
        Task.FromResult(Receivers.Values.Where(one => one.Stream == stream).Select(static one => one.Subscriber));

    /// <summary>Keeps producers from waiting for a process that stops. What it cannot remove in time expires.</summary>
    public Task UnsubscribeAllAsync(DurableStreamProvider provider)
    {
        var calls = new List<Task>();
        foreach (var receiver in Receivers.Values)
        {
            receiver.Handler = null;
            calls.Add(provider.Caller.Transport.SendAsync(receiver.Stream, new StreamRequest.Unsubscribe(receiver.Subscriber.Id)));
        }

        return Task.WhenAny(Task.WhenAll(calls), Task.Delay(StopPatience, provider.Context.Time));
    }

    private static async ValueTask RenewAsync(DurableStreamProvider provider, Receiver receiver)
    {
        if (receiver is not { Handler: not null, Renewal: { } renewal })
        {
            return;
        }

        var reply = await receiver.RegisterAsync(provider.Caller, renewal);
        if (!reply.IsDone && !provider.IsDisposed)
        {
            provider.Context.Logger.TaskFailed(LogLevel.Warning, receiver.Stream, "renew this client's subscription", reply.Detail);
        }
    }

    private async Task RenewAsync(DurableStreamProvider provider, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(provider.Context.Options.ClientTimeout / 4, provider.Context.Time);
        ParallelOptions paced = new() { MaxDegreeOfParallelism = RenewalsAtOnce, CancellationToken = stop };
        while (await timer.WaitForNextTickAsync(stop))
        {
            await Parallel.ForEachAsync(Receivers.Values, paced, (receiver, _) => RenewAsync(provider, receiver));
        }
    }
}
