using MultiDc.OrleansStreams;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Upgrade.Frozen;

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
internal sealed record Parcel(int Number, byte[] Content)
{
    public const string Provider = "events";
    public const string Namespace = "parcels";

    public static IAsyncStream<Parcel> StreamOf(IStreamProvider provider, string name) => provider.GetStream<Parcel>(Namespace, name);
}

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
        Parcel.StreamOf(this.GetStreamProvider(Parcel.Provider), this.GetPrimaryKeyString()).PublishWithNextWrite(new(number, []));
        return WriteStateAsync();
    }
}

/// <summary>Skips repeated deliveries by their tokens, so a number appears twice only if the stream has stored it twice.</summary>
internal abstract class Subscriber(GrainData data) : Grain<ParcelLog>, IStreamSubscriptionObserver
{
    public Task<string> ListAsync() => Task.FromResult(string.Join(' ', State.Numbers));

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Parcel>().ResumeAsync(ReceiveAsync);

    protected async Task ReceiveAsync(Parcel parcel, StreamSequenceToken? token)
    {
        if (data.IsStoring && parcel.Number > 1)
        {
            throw new InvalidOperationException("This parcel is left for the process that reads.");
        }

        if (State.Token is null || token!.CompareTo(State.Token) > 0)
        {
            State.Numbers.Add(parcel.Number);
            State.Token = token;
            await WriteStateAsync();
        }
    }
}

[ImplicitStreamSubscription(Parcel.Namespace)]
internal sealed class ImplicitSubscriber(GrainData data) : Subscriber(data), IImplicitSubscriber;

internal sealed class ExplicitSubscriber(GrainData data) : Subscriber(data), IExplicitSubscriber
{
    public Task SubscribeAsync() =>
        Parcel.StreamOf(this.GetStreamProvider(Parcel.Provider), this.GetPrimaryKeyString()).SubscribeAsync(ReceiveAsync);
}
