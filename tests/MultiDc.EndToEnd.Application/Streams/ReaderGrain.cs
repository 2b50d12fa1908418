using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.EndToEnd.Application.Streams;

internal interface IReaderGrain : IGrainWithStringKey;

/// <summary>The events of each stream are numbered from 1.</summary>
[GenerateSerializer]
internal sealed record NumberedEvent(int Stream, int Number, DateTimeOffset SentAt, byte[] Padding);

/// <summary>An implicit consumer without state, which tells the ledger what it gets.</summary>
[GrainType(Namespace), ImplicitStreamSubscription(Namespace)]
internal sealed class ReaderGrain(Ledger ledger) : Grain, IReaderGrain, IStreamSubscriptionObserver, IAsyncObserver<NumberedEvent>
{
    public const string Namespace = "reader";

    public static readonly GrainType Type = GrainType.Create(Namespace);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<NumberedEvent>().ResumeAsync(this);

    public Task OnNextAsync(NumberedEvent item, StreamSequenceToken? token = null)
    {
        ledger.NoteArrival(item);
        return Task.CompletedTask;
    }

    public Task OnErrorAsync(Exception ex)
    {
        ledger.NoteViolation($"the reader of stream {this.GetPrimaryKeyString()} got {ex}");
        return Task.CompletedTask;
    }
}
