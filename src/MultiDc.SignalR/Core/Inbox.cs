namespace MultiDc.SignalR.Core;

/// <summary>Carries out what an <see cref="Inbox"/> decides, before each method returns.</summary>
internal interface IInboxSink
{
    void Deliver(Guid sender, Message message);

    void Lose(Loss loss);

    /// <summary>The process is silent, or some of its messages are lost. Its answers may never come.</summary>
    void StopWaitingFor(Guid sender);
}

/// <summary>
/// Passes each sender's messages on in order and once, and reports a loss before anything that follows it. The numbers run from the sender
/// to this server, so no router needs to be trusted or to remember anything. It does no I/O.
/// </summary>
/// <remarks>
/// A sender that ends cannot reveal the loss of its last messages. Two rules stand in for it: other servers report what they have heard
/// from it, and after the loss of a router, each sender must be heard again.
/// </remarks>
/// <param name="self">This process, which has delivered its own messages already.</param>
/// <param name="clock">A monotonic clock. It is read after each delivery, because connections begin meanwhile.</param>
/// <param name="sink">The connections.</param>
internal sealed class Inbox(Guid self, Func<TimeSpan> clock, IInboxSink sink)
{
    private readonly Dictionary<Guid, Source> sources = [];
    private TimeSpan readAt = clock();

    /// <summary>Where the next read begins.</summary>
    public Cursor Cursor { get; private set; }

    public void Accept(Page page)
    {
        var now = clock();
        if (page.First.Router != Cursor.Router)
        {
            DoubtActiveSenders(now);
        }
        else if (page.First != Cursor)
        {
            sink.Lose(new(CloseReason.Behind, now));
        }

        Cursor = page.Next;
        foreach (var arrival in page.Arrivals.Where(arrival => arrival.Batch.Sender != self))
        {
            // The time in transit makes every message seem younger, which can only close more connections.
            Accept(arrival.Batch, now - arrival.Age);
        }

        readAt = clock();
    }

    /// <summary>Finds the losses that only time reveals. Call it about every second, also while reads fail.</summary>
    public void Check()
    {
        var now = clock();
        if (now - readAt >= Limits.Patience)
        {
            sink.Lose(new(CloseReason.Unreachable, now));
        }

        foreach (var (sender, source) in sources)
        {
            if (now - source.DoubtedAt >= Limits.Patience)
            {
                Lose(source, source.DoubtedAt!.Value);
                source.DoubtedAt = null;
            }

            if (source.IsSilent(now))
            {
                SkipTo(source, source.Completed, source.LatestAt);
                sink.StopWaitingFor(sender);
            }

            // Other servers report a silent sender for that long, and a late report must not look like a new sender.
            if (now - source.HeardAt >= 2 * Limits.Memory)
            {
                sources.Remove(sender);
            }
        }
    }

    /// <summary>What this server tells the others. It is empty while all senders run.</summary>
    public SilentSender[] ListSilent()
    {
        var now = clock();
        return
        [
            .. from known in sources
               let age = now - known.Value.LatestAt
               where known.Value.IsSilent(now) && known.Value.Completed > 1 && age < Limits.Memory
               select new SilentSender(known.Key, known.Value.Completed, age),
        ];
    }

    // The former router may have accepted messages that this server has not read.
    private void DoubtActiveSenders(TimeSpan now)
    {
        foreach (var source in sources.Values.Where(source => source.IsDirect && !source.HasEnded))
        {
            if (!source.IsSilent(readAt) || source.DoubtedAt is not null)
            {
                source.DoubtedAt = now;
            }
        }
    }

    private void Accept(Batch batch, TimeSpan arrivedAt)
    {
        var source = Find(batch.Sender);
        if (batch.Next >= source.Next)
        {
            source.DoubtedAt = null;
        }

        source.HeardAt = clock();
        source.IsDirect = true;
        source.HasEnded |= batch.IsLast;
        source.Learn(batch.Completed, arrivedAt - batch.AgeOfLatest);
        var slots = batch.Skipped is { } skip && skip.First <= source.Next ? skip.Slots.ToHashSet() : null;
        SkipTo(source, batch.First, arrivedAt - batch.AgeOfPrevious, slots);
        while (source.Next < batch.Next)
        {
            sink.Deliver(batch.Sender, batch.Messages[source.Next++ - batch.First]);
            source.DeliveredAt = clock();
        }

        foreach (var silent in batch.Silent.Where(silent => silent.Sender != self))
        {
            Find(silent.Sender).Learn(silent.Completed, arrivedAt - silent.AgeOfLatest);
        }
    }

    private void SkipTo(Source source, long next, TimeSpan lastSentAt, IReadOnlySet<int>? slots = null)
    {
        if (next > source.Next)
        {
            Lose(source, lastSentAt, slots);
            source.Next = next;
        }
    }

    // A connection that began after the lost messages were sent is affected too if it got a delayed one from before them.
    private void Lose(Source source, TimeSpan lastSentAt, IReadOnlySet<int>? slots = null)
    {
        sink.Lose(new(CloseReason.Gap, lastSentAt > source.DeliveredAt ? lastSentAt : source.DeliveredAt, slots));
        sink.StopWaitingFor(source.Sender);
    }

    private Source Find(Guid sender)
    {
        if (!sources.TryGetValue(sender, out var source))
        {
            source = sources[sender] = new(sender) { HeardAt = clock() };
        }

        return source;
    }

    /// <summary>What this server knows of one sender.</summary>
    private sealed class Source(Guid sender)
    {
        public Guid Sender => sender;

        public long Next { get; set; } = 1;

        public long Completed { get; private set; } = 1;

        /// <summary>The messages below <see cref="Completed"/> were sent no later than this.</summary>
        public TimeSpan LatestAt { get; private set; } = TimeSpan.MinValue / 2;

        public TimeSpan DeliveredAt { get; set; } = TimeSpan.MinValue;

        public TimeSpan HeardAt { get; set; }

        /// <summary>When a router was lost, unless the sender has been heard since.</summary>
        public TimeSpan? DoubtedAt { get; set; }

        /// <summary>False if it is known only from the reports of other servers.</summary>
        public bool IsDirect { get; set; }

        public bool HasEnded { get; set; }

        public bool IsSilent(TimeSpan now) => now - HeardAt >= Limits.Patience;

        public void Learn(long completed, TimeSpan latestAt)
        {
            if (completed > Completed)
            {
                Completed = completed;
                LatestAt = latestAt;
            }
        }
    }
}
