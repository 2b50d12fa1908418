using MultiDc.OrleansProviders;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Bank.Streams;

internal interface IArrivalsGrain : IGrainWithStringKey
{
    /// <summary>How many events this activation has received.</summary>
    Task<int> CountAsync();
}

internal interface IWaitingGrain : IGrainWithStringKey;

/// <summary>Logs every arrival, including repeated ones.</summary>
[ImplicitStreamSubscription(StreamSetup.Source)]
internal sealed class ArrivalsGrain(EventFile events) : Grain, IArrivalsGrain, IStreamSubscriptionObserver
{
    private int count;

    public Task<int> CountAsync() => Task.FromResult(count);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<NumberedEvent>()
        .ResumeAsync((item, _) => LogAsync(item), error => events.WriteErrorAsync(this.GetPrimaryKeyString(), error));

    private Task LogAsync(NumberedEvent item)
    {
        events.Write("arrived", this.GetPrimaryKeyString(), item);
        count++;
        return Task.CompletedTask;
    }
}

/// <summary>Runs in the cluster of its stream, and leaves the event undelivered until another process has taken the stream over.</summary>
[ImplicitStreamSubscription(StreamSetup.Waiting), ClusterGrain]
internal sealed class WaitingGrain(EventFile events, ConsumerSettings settings) : Grain, IWaitingGrain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<NumberedEvent>()
        .ResumeAsync((item, _) => LogAsync(item), error => events.WriteErrorAsync(this.GetPrimaryKeyString(), error));

    private async Task LogAsync(NumberedEvent item)
    {
        if (settings.HoldsWaitingEvents)
        {
            await Task.Delay(Timeout.InfiniteTimeSpan);
        }

        events.Write("arrived", this.GetPrimaryKeyString(), item);
    }
}
