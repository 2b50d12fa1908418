namespace MultiDc.OrleansStreams.Core;

/// <summary>Decides what one subscriber gets next, when to retry, and when it counts as absent or an event as poison.</summary>
internal sealed class Subscription(SubscriptionRecord record, MultiDcStreamOptions options)
{
    private const int RememberedParkedEvents = 32;
    private const int DeliveriesPerRead = 4;

    // A single failure can also mean that the consumer is moving to another silo.
    private const int MissesUntilAbsent = 2;

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    private int misses;
    private TimeSpan missingSince;
    private TimeSpan? stalledSince;
    private Position oneByOneThrough;
    private Position suspect;
    private TimeSpan failedFor;
    private TimeSpan? failedAt;
    private DeliveryStatus failedWith;
    private TimeSpan? parkedUnreadableAt;
    private int eventsPerDelivery = StreamLimits.EventsPerDelivery;

    public SubscriptionRecord Record { get; set; } = record;

    /// <summary>What the store has. Null until the subscription's first commit.</summary>
    public SubscriptionRecord? Saved { get; set; }

    public Subscriber Subscriber => Record.Subscriber;

    public bool IsRemoved { get; set; }

    public bool IsDelivering { get; set; }

    public TimeSpan RetryAt { get; private set; }

    /// <summary>When the subscriber last renewed the subscription or took a delivery.</summary>
    public TimeSpan HeardAt { get; set; }

    /// <summary>When the oldest undelivered event was published, in Unix milliseconds. Null if that is not known.</summary>
    public long? WaitingSince { get; private set; }

    /// <summary>How many events are worth reading from the store. More would only take the cache from other subscribers.</summary>
    public int ReadAhead
    {
        get
        {
            if (stalledSince is not null)
            {
                return 1;
            }

            return eventsPerDelivery < StreamLimits.EventsPerDelivery ? DeliveriesPerRead * eventsPerDelivery : int.MaxValue;
        }
    }

    public bool IsUnsaved => Record != Saved;

    /// <summary>True if this activation of the stream has itself failed to reach the absent subscriber.</summary>
    public bool IsStillAbsent => Record.IsAbsent && misses >= MissesUntilAbsent;

    /// <summary>True if the delivery of an event has failed, and has not succeeded since.</summary>
    public bool IsFailing => suspect > Record.Cursor;

    /// <summary>True if that has lasted so long that an operator should look at it.</summary>
    public bool IsBlocked => IsFailing && failedFor >= options.PoisonTimeout;

    /// <summary>A running client with a backlog answers a delivery, or a question about it, more often than this.</summary>
    public bool IsSilentClient(TimeSpan now) => Subscriber.IsClient && now - HeardAt >= options.ClientTimeout / 6;

    public bool HasWork(StreamHead head) => Record.Cursor < head.Last || Record.Unreported is not null;

    /// <summary>A consumer rejects older epochs once it has seen a newer one, so it must only see those that are committed.</summary>
    public bool CanDeliver(StreamHead head, TimeSpan now) => !IsRemoved && Saved?.Epoch == Record.Epoch && HasWork(head) && now >= RetryAt;

    public long BacklogOf(StreamHead head) => Record.Cursor < head.Last ? head.Bytes - Math.Max(Record.Bytes, head.DeletedBytes) : 0;

    /// <summary>The saved cursor counts too, because the next activation of the stream continues there.</summary>
    public bool HasPassed(Position position) => Record.Cursor >= position && (Saved is null || Saved.Cursor >= position);

    /// <summary>There is a reason to think that the subscriber is back.</summary>
    public void RetryNow()
    {
        misses = 0;
        stalledSince = null;
        RetryAt = TimeSpan.Zero;
    }

    public void RetryLater(TimeSpan now)
    {
        stalledSince ??= now;
        PauseAfter(now - stalledSince.Value, now);
    }

    public Batch NextBatch(StreamHead head, Page page, int maxBytes, Func<Subscriber, StreamEvent, bool> filter, TimeSpan now)
    {
        // Single events find the poison in a batch, and make the attempts to reach a missing subscriber cheap.
        var isCareful = Record.Cursor < oneByOneThrough || misses >= MissesUntilAbsent;
        var covered = page.Take(Record.Cursor, isCareful ? 1 : eventsPerDelivery, maxBytes);
        WaitingSince = covered is [var first, ..] ? first.Key.At : null;
        var wanted = new List<DeliveredEvent>();
        var decided = 0;
        Exception? failure = null;
        try
        {
            foreach (var one in covered)
            {
                if (IsMeantForSubscriber(one) && filter(Subscriber, one.Event))
                {
                    wanted.Add(new(one.Position, one.Event));
                }

                decided++;
            }
        }
        catch (Exception exception)
        {
            failure = exception;
        }

        var delivery = new Delivery(head.Stream, Subscriber, Record.Epoch, Record.Cursor, [.. wanted])
        {
            LostThrough = page.FindLoss(Record.Cursor),
            Parked = Record.Unreported,
            ParkedLater = FindParkedLater(),
        };

        // Whatever precedes an event that the filter cannot decide is delivered first. The next batch then fails at that event.
        if (failure is not null && decided == 0 && delivery.IsEmpty)
        {
            return new(delivery, [covered[0]], now) { FilterFailure = failure };
        }

        return new(delivery, covered[..decided], now);
    }

    /// <summary>Moves the cursor to the event that a slow handler is working on, so that operators see it and can park it.</summary>
    public void NoteProgress(StreamHead head, Batch batch, Position handled)
    {
        var delivery = batch.Delivery;
        if (!IsRemoved && delivery.Epoch == Record.Epoch && delivery.Events is [var first, ..] && handled >= first.Position)
        {
            Pass(head, batch, delivery.Events.Count(one => one.Position <= handled));
        }
    }

    /// <summary>Takes the outcome of a delivery. Returns the event that must be parked, if any.</summary>
    public StreamRequest.Park? Acknowledge(StreamHead head, Batch batch, DeliveryReply reply, TimeSpan now)
    {
        var delivery = batch.Delivery;
        if (IsRemoved || delivery.Epoch != Record.Epoch)
        {
            return null;
        }

        if (batch.FilterFailure is not null)
        {
            return NoteFailure(batch.Covered[0], isAlone: true, reply, now);
        }

        if (!delivery.IsEmpty)
        {
            NotePresence(head, reply.Status, batch.BeganAt, now);
        }

        if (reply.WasTaken)
        {
            Pass(head, batch, reply.Handled);
        }

        switch (reply.Status)
        {
            case DeliveryStatus.Handled:
                stalledSince = null;
                AdaptDeliverySize(batch, reply.Handled);
                return null;
            case DeliveryStatus.Failed or DeliveryStatus.Refused when delivery.Events is not []:
                oneByOneThrough = Position.Max(oneByOneThrough, delivery.Events[^1].Position);
                var failed = batch.Covered.First(one => one.Position == delivery.Events[reply.Handled].Position);
                return NoteFailure(failed, isAlone: delivery.Events.Length == 1, reply, now);
            default:
                failedAt = null;
                RetryLater(now);
                return null;
        }
    }

    public void Park(StreamHead head, StoredEvent poison)
    {
        Pass(head, [poison]);
        Position[] parked = [.. Record.Parked.TakeLast(RememberedParkedEvents - 1), poison.Position];
        Record = Record with { Parked = parked, Unreported = Record.Unreported ?? poison.Position };
        RetryNow();
    }

    public bool IsMeantForSubscriber(StoredEvent one) =>
        (one.Event.OnlyFor ?? Subscriber.Id) == Subscriber.Id && !Record.Parked.Contains(one.Position);

    private Position[]? FindParkedLater()
    {
        if (Record.Unreported is not { } first)
        {
            return null;
        }

        // After a rewind, the order of parking is not that of the positions.
        var later = Record.Parked[(Array.IndexOf(Record.Parked, first) + 1)..];
        return later is [] ? null : later;
    }

    // A handler that uses up its time gets little more than it can handle, because the rest would wait in memory and be sent again.
    private void AdaptDeliverySize(Batch batch, int handled)
    {
        var events = batch.Delivery.Events;
        var enough = handled > 0 && handled < events.Length
            ? batch.Covered.Count(one => one.Position < events[handled].Position)
            : eventsPerDelivery;
        eventsPerDelivery = Math.Min(2 * enough, StreamLimits.EventsPerDelivery);
    }

    // The consumer has heard the delivery's reports, and has handled its first events.
    private void Pass(StreamHead head, Batch batch, int handled)
    {
        var events = batch.Delivery.Events;
        var cursor = Position.Max(Record.Cursor, batch.Delivery.LostThrough ?? Record.Cursor);
        Record = Record with { Cursor = cursor, Unreported = null };
        var done = batch.Covered.TakeWhile(one => handled == events.Length || one.Position < events[handled].Position);
        Pass(head, [.. done.Where(one => one.Position > cursor)]);
    }

    private void Pass(StreamHead head, StoredEvent[] done)
    {
        if (done is not [.., var last])
        {
            return;
        }

        // Replayed events count too, so that producers continue at the pace of a subscriber that is catching up.
        var bytes = Math.Max(Record.Bytes, done[0].Start.Bytes) + done.Sum(static one => one.Event.Size);
        var hasCaughtUp = last.Position == head.Last;
        WaitingSince = hasCaughtUp ? null : last.Key.At;
        Record = Record with
        {
            Cursor = last.Position,
            Events = last.Start.Events + last.Index + 1,
            Bytes = hasCaughtUp ? head.Bytes : Math.Min(bytes, head.Bytes),
        };
        if (suspect <= last.Position)
        {
            suspect = default;
        }
    }

    private void NotePresence(StreamHead head, DeliveryStatus status, TimeSpan beganAt, TimeSpan now)
    {
        if (status is DeliveryStatus.NoHandler or DeliveryStatus.Unreachable)
        {
            if (++misses == 1)
            {
                missingSince = beganAt;
            }

            if (misses >= MissesUntilAbsent && now - missingSince >= options.AbsenceTimeout)
            {
                Record = Record with { IsAbsent = true };
            }

            return;
        }

        misses = 0;
        HeardAt = now;
        if (Record.IsAbsent)
        {
            // Otherwise producers would have to wait until it has worked off all that it missed.
            Record = Record with { IsAbsent = false, Bytes = Math.Max(Record.Bytes, head.Bytes - options.MaxBacklogBytes) };
        }
    }

    // Only the time between two failures of the handler counts, so that no outage turns an event into poison.
    private StreamRequest.Park? NoteFailure(StoredEvent failed, bool isAlone, DeliveryReply reply, TimeSpan now)
    {
        if (suspect != failed.Position)
        {
            suspect = failed.Position;
            failedFor = TimeSpan.Zero;
            failedAt = null;
        }

        // A silo that is just starting can refuse one call. That says nothing about the handler's first failure.
        if (reply.Status == failedWith)
        {
            failedFor += now - (failedAt ?? now);
        }

        failedAt = now;
        failedWith = reply.Status;
        PauseAfter(failedFor, now);

        // A deployment gets one timeout to bring a missing event type, and not one for each event of a backlog.
        var isKnownUnreadable = reply.IsUnreadable && now - parkedUnreadableAt < options.PoisonTimeout;
        var isPoison = IsBlocked || (IsFailing && isKnownUnreadable);
        if (!options.ParkPoisonEvents || !isAlone || !isPoison)
        {
            return null;
        }

        if (reply.IsUnreadable)
        {
            parkedUnreadableAt = now;
        }

        return new(Subscriber.Id, Record.Epoch, failed, reply.Error);
    }

    private void PauseAfter(TimeSpan trouble, TimeSpan now) =>
        RetryAt = now + TimeSpan.FromTicks(Math.Clamp(trouble.Ticks / 2, ShortestPause.Ticks, LongestPause.Ticks));
}
