using MultiDc.OrleansStreams.Core;

namespace MultiDc.Simulation.Streams;

/// <summary>Compares what one subscriber has really handled or been told with what the stream delivers and stores.</summary>
internal sealed class SubscriptionLedger(StreamWorld world, StreamLedger stream, Subscriber subscriber)
{
    // For each committed epoch: the subscriber needs no event up to this position.
    private readonly Dictionary<long, Position> done = [];
    private readonly HashSet<Position> parked = [];
    private readonly HashSet<Position> reportedAsLost = [];

    public StreamLedger Stream => stream;

    public TimeSpan LastHandledAt { get; private set; }

    public Subscriber Subscriber => subscriber;

    public GrainId Consumer { get; init; }

    public bool TakesBatches { get; init; }

    public StreamLedger? ForwardsTo { get; set; }

    /// <summary>True from the acknowledgement of the subscription until the application gives it up.</summary>
    public bool IsWanted { get; set; }

    public bool IsRemovedByOperator { get; set; }

    public bool WasEverMissed { get; set; }

    /// <summary>What the stream has stored since the subscriber last answered it. Its backlog is at least as large.</summary>
    public long BytesSinceAnswer { get; set; }

    public TimeSpan AbsentUntil { get; set; }

    public TimeSpan SlowUntil { get; set; }

    public TimeSpan OutageUntil { get; set; }

    /// <summary>A handler that begins in this period returns at its end.</summary>
    public (TimeSpan From, TimeSpan Until) HangsBetween { get; set; }

    /// <summary>The token with which it has subscribed.</summary>
    public Position? From { get; set; }

    /// <summary>The token of each request to resume.</summary>
    public Dictionary<Guid, Position?> Rewinds { get; } = [];

    public HashSet<Position> ReportedAsParked { get; } = [];

    public SubscriptionRecord? Stored { get; private set; }

    public IEnumerable<SentEvent> Backlog => Stored is null ? [] : NeededIn(Stored.Epoch);

    /// <summary>An empty stream removes its implicit subscriptions, and tells absent subscribers nothing before its next event.</summary>
    public bool HasCaughtUp => Stored switch
    {
        null => subscriber.IsImplicit,
        { IsAbsent: true } when stream.Deleted >= stream.Last => true,
        _ => Stored.Cursor >= stream.Last && Stored.Unreported is null,
    };

    public void CheckCommitted(Delivery delivery)
    {
        var areStored = delivery.Events.All(one => stream.EventOf(one.Event) is { StoredAt: > 0 } sent && sent.Position == one.Position);
        if (!areStored || !done.ContainsKey(delivery.Epoch) || (delivery.Parked is { } poison && !parked.Contains(poison)))
        {
            world.Report("OnlyCommitted", $"{this} is sent an event, an epoch or a report that the store does not have");
        }

        var sentEvents = delivery.Events.Select(one => stream.EventOf(one.Event));
        if (sentEvents.FirstOrDefault(one => !one.Matches(subscriber)) is { } hidden)
        {
            world.Report("FilterDecides", $"{this} is sent {hidden}, which its filter has not passed");
        }

        if (delivery.LostThrough > stream.Deleted)
        {
            world.Report("LossIsReal", $"{this} is told of a loss through {delivery.LostThrough}; deletions end at {stream.Deleted}");
        }
    }

    public void NoteHandled(long epoch, SentEvent handled)
    {
        world.Note("Handled", this, handled);
        LastHandledAt = world.Now;
        CheckPassed(epoch, handled.Position with { Index = handled.Position.Index - 1 });
        done[epoch] = Position.Max(done[epoch], handled.Position);
    }

    public void NoteLossReport(Delivery delivery)
    {
        var through = delivery.LostThrough!.Value;
        world.Note("LossReported", this, through);
        CheckPassed(delivery.Epoch, delivery.Cursor);
        reportedAsLost.UnionWith(NeededIn(delivery.Epoch).Select(static one => one.Position).Where(position => position <= through));
        done[delivery.Epoch] = Position.Max(done[delivery.Epoch], through);
    }

    public void NoteParked(SentEvent poison)
    {
        world.Note("Parked", this, poison);
        parked.Add(poison.Position);
        if (!(poison.IsPoison || poison.BreaksFilterOf(subscriber)) || !world.Plan.ParkPoisonEvents)
        {
            world.Report("OnlyPoisonIsParked", $"{poison} was parked for {this}");
        }
    }

    public void NoteSaved(SubscriptionRecord record)
    {
        if (record.Epoch != Stored?.Epoch)
        {
            CheckStart(record);
            BytesSinceAnswer = 0;
            done[record.Epoch] = record.Cursor;
        }

        CheckPassed(record.Epoch, record.Cursor);

        // A client's subscription can expire and be created again within one commit.
        if (Stored is { Unreported: { } poison } && record.Epoch == Stored.Epoch && record.Unreported != poison
            && !ReportedAsParked.Contains(poison))
        {
            world.Report("NothingSkipped", $"{this} was never told that {poison} is parked");
        }

        Stored = record;
    }

    public void NoteRemoved()
    {
        world.Note(IsWanted && subscriber.IsClient ? "ClientExpired" : "SubscriptionRemoved", this);
        if (subscriber.IsImplicit ? Backlog.Any() : IsWanted && !subscriber.IsClient)
        {
            world.Report("NothingSkipped", $"{this} was removed while it is needed");
        }

        Stored = null;
    }

    public void Restore(SubscriptionRecord? record)
    {
        Stored = record;
        IsWanted &= record is not null || subscriber.IsImplicit;
        BytesSinceAnswer = 0;
        done.Clear();
        if (record is not null)
        {
            done[record.Epoch] = record.Cursor;
        }
    }

    public void CheckForwarded()
    {
        if (ForwardsTo is null)
        {
            return;
        }

        var effects = ForwardsTo.History.ToLookup(static one => one.Cause);
        foreach (var cause in stream.History)
        {
            var count = effects[cause].Count();
            var isExcused = parked.Contains(cause.Position) || reportedAsLost.Contains(cause.Position) || AwaitsLossReport(cause.Position);
            if (count > 1 || (count == 0 && !isExcused))
            {
                world.Report("ExactlyOnce", $"{cause} has {count} effects in {ForwardsTo}");
            }
        }
    }

    public override string ToString() => $"subscription {subscriber.Id.ToString()[..8]} of {subscriber.Consumer}";

    // The stored cursor is before the deleted event, so the stream reports the loss with its next event.
    private bool AwaitsLossReport(Position position) =>
        Stored is { IsAbsent: true } && Stored.Cursor < position && position <= stream.Deleted;

    private IEnumerable<SentEvent> NeededIn(long epoch)
    {
        var after = done[epoch];
        return stream.History.Where(one => one.Position > after && one.Matches(subscriber) && !parked.Contains(one.Position));
    }

    private void CheckPassed(long epoch, Position cursor)
    {
        if (NeededIn(epoch).FirstOrDefault() is { } next && next.Position <= cursor)
        {
            world.Report("NothingSkipped", $"{this} has passed {next} in epoch {epoch}, but it was neither handled, parked nor reported");
        }
    }

    private void CheckStart(SubscriptionRecord record)
    {
        var from = done.Count == 0 ? From : null;
        if (record.Rewind is { } rewind)
        {
            world.Note("Rewound", this);
            from = Rewinds[rewind];
        }
        else if (subscriber.IsImplicit)
        {
            from = default(Position);
        }

        // The token of an implicit subscription names the last handled event, and that of an explicit one the first wanted event.
        var first = stream.History.Find(
            one => one.Position > stream.Deleted && (subscriber.IsImplicit ? one.Position > from : one.Position >= from));
        if (record.Cursor > stream.Last || record.Cursor >= first?.Position)
        {
            world.Report("NothingSkipped", $"{this} starts after {record.Cursor}, but has asked for {from}");
        }
    }
}
