using MultiDc.OrleansStreams;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Upgrade.Client;

internal interface ISenderGrain : IGrainWithStringKey
{
    Task SendAsync(int number);
}

internal interface ISubscriber : IGrainWithStringKey
{
    /// <summary>The numbers of the parcels that it has stored, in order of arrival.</summary>
    Task<string> ListAsync();
}

internal interface IImplicitSubscriber : ISubscriber;

internal interface IExplicitSubscriber : ISubscriber
{
    Task SubscribeAsync();
}

[GenerateSerializer]
internal sealed record Parcel(int Number, byte[] Content);

[GenerateSerializer]
internal sealed class ParcelLog
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];

    [Id(1)]
    public StreamSequenceToken? Token { get; set; }
}

/// <summary>Publishes through its outbox.</summary>
internal sealed class SenderGrain : Grain<ParcelLog>, ISenderGrain
{
    public Task SendAsync(int number)
    {
        State.Numbers.Add(number);
        StreamSilo.StreamOf(this.GetStreamProvider(StreamSilo.Provider)).PublishWithNextWrite(new(number, []));
        return WriteStateAsync();
    }
}

/// <summary>Skips repeated deliveries by their tokens, so a number appears twice only if the stream has stored it twice.</summary>
internal abstract class Subscriber(StreamSilo silo) : Grain<ParcelLog>, IStreamSubscriptionObserver
{
    public Task<string> ListAsync() => Task.FromResult(string.Join(' ', State.Numbers));

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Parcel>().ResumeAsync(ReceiveAsync);

    protected async Task ReceiveAsync(Parcel parcel, StreamSequenceToken? token)
    {
        if (silo.IsHolding)
        {
            throw new InvalidOperationException("This parcel is left for the next release.");
        }

        if (State.Token is null || token!.CompareTo(State.Token) > 0)
        {
            State.Numbers.Add(parcel.Number);
            State.Token = token;
            await WriteStateAsync();
        }
    }
}

[ImplicitStreamSubscription(StreamSilo.Namespace)]
internal sealed class ImplicitSubscriber(StreamSilo silo) : Subscriber(silo), IImplicitSubscriber;

internal sealed class ExplicitSubscriber(StreamSilo silo) : Subscriber(silo), IExplicitSubscriber
{
    public Task SubscribeAsync() => StreamSilo.StreamOf(this.GetStreamProvider(StreamSilo.Provider)).SubscribeAsync(ReceiveAsync);
}
