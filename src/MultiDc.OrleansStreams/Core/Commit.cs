using MultiDc.Grains;

namespace MultiDc.OrleansStreams.Core;

/// <summary>Collects the changes that a stream writes in one atomic batch.</summary>
/// <param name="before">The stored head.</param>
/// <param name="number">Higher than the number of any record or epoch that the stream has had.</param>
/// <param name="now">When the commit was planned.</param>
internal sealed class Commit(StreamHead before, long number, Moment now)
{
    // The rest of a batch is reserved for the head, the record, the old and the new mark, and all keys.
    private const int MaxOperations = BatchOperation.MaxOperations - 4;
    private const int MaxBytes = 1_160_000;
    private const int JsonBytesPerCharacter = 6;
    private const int SubscriptionOverheadBytes = 2048;
    private const int MaxSubscriptionBytes = SubscriptionOverheadBytes + (JsonBytesPerCharacter * StreamLimits.SubscriptionLength);
    private const int ParkedOverheadBytes = 48_000;

    private long otherBytes;

    public StreamHead Before { get; } = before;

    public StreamHead Head { get; set; } = before;

    public long Number => number;

    public Moment Now => now;

    public List<StreamEvent> Events { get; } = [];

    public long EventBytes { get; private set; }

    public EventRecord? Record { get; private set; }

    /// <summary>Null removes a subscription.</summary>
    public Dictionary<Guid, SubscriptionRecord?> Subscriptions { get; } = [];

    public List<ParkedEvent> Parked { get; } = [];

    public List<RecordKey> Deleted { get; } = [];

    /// <summary>The head's time to live, if it is all that remains of the stream.</summary>
    public TimeSpan? HeadLifetime { get; set; }

    public bool HasWrites => Events.Count > 0 || Operations > 0 || Head.Due != Before.Due || Head.Unsubscribed != Before.Unsubscribed;

    public bool HasRoomForSubscription => HasRoom(1, MaxSubscriptionBytes);

    private int Operations => Subscriptions.Count + Parked.Count + Deleted.Count;

    /// <summary>Always true while the commit is empty.</summary>
    public bool HasRoomFor(StreamRequest request) => !HasWrites || request switch
    {
        StreamRequest.Publish publish => HasRoomFor(publish.Events),
        StreamRequest.AppendOutbox outbox => HasRoomFor(outbox.Events),
        StreamRequest.Park park => HasRoom(2, park.Poison.Event.Size + ParkedOverheadBytes + MaxSubscriptionBytes),
        StreamRequest.Delete delete => HasRoom(delete.Oldest.Length, 0),

        // An epoch must have one start, because a consumer follows the highest cursor that it hears for it.
        StreamRequest.Resume { From: not null } rewind when Subscriptions.GetValueOrDefault(rewind.Subscriber.Id)?.Epoch >= number => false,
        _ => HasRoomForSubscription,
    };

    public void Append(StreamEvent[] events)
    {
        Events.AddRange(events);
        EventBytes += StreamEvent.SizeOf(events);
    }

    public void Save(SubscriptionRecord subscription)
    {
        Subscriptions[subscription.Subscriber.Id] = subscription;
        otherBytes += SubscriptionOverheadBytes + (JsonBytesPerCharacter * subscription.Subscriber.Length);
    }

    public void Park(ParkedEvent poison)
    {
        Parked.Add(poison);
        otherBytes += poison.Event.Size + ParkedOverheadBytes;
    }

    public void Delete(RecordKey record)
    {
        Deleted.Add(record);
        Head = Head with
        {
            Deleted = record.Last,
            DeletedEvents = Head.DeletedEvents + record.Last.Index + 1,
            DeletedBytes = record.EndBytes,
            OldestAt = record.At,
        };
    }

    /// <summary>Turns the appended events into a record.</summary>
    public void Seal()
    {
        if (Events.Count == 0)
        {
            return;
        }

        var key = new RecordKey(new(number, Events.Count - 1), Head.Bytes + EventBytes, now.UnixMilliseconds);
        Record = new(key, new(Head.Last, Head.Events, Head.Bytes), Events);
        Head = Head with
        {
            Last = key.Last,
            Events = Head.Events + Events.Count,
            Bytes = key.EndBytes,
            OldestAt = Head.IsEmpty ? key.At : Head.OldestAt,
            LastAt = key.At,
        };
    }

    private bool HasRoomFor(StreamEvent[] events)
    {
        var bytes = StreamEvent.SizeOf(events);
        return EventBytes + bytes <= StreamLimits.PublicationBytes && HasRoom(0, bytes);
    }

    private bool HasRoom(int operations, long bytes) =>
        Operations + operations <= MaxOperations && EventBytes + otherBytes + bytes <= MaxBytes;
}
