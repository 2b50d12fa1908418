namespace MultiDc.SignalR.Core;

/// <summary>
/// Numbers the messages of one process, keeps them for retries, and decides what goes to each cluster. A cluster that lags delays neither
/// the sends nor the other clusters: its messages are discarded, and its servers find the gap. Pure.
/// </summary>
internal sealed class Outbox(Guid sender, long maxBytes = Limits.MaxSenderBytes)
{
    private readonly Dictionary<long, Entry> entries = [];

    // For each slot, the number of the last discarded message that concerned it.
    private readonly long[] lastDiscarded = new long[Slots.Count];

    // A cluster that returns after a partition has missed only what follows its last batch.
    private readonly Dictionary<string, Lane> allLanes = [];
    private Lane[] lanes = [];
    private long oldest = 1;
    private TimeSpan latestAt;

    /// <summary>The number that the next message gets.</summary>
    public long Next { get; private set; } = 1;

    /// <summary>The sends of all messages below this number may return.</summary>
    public long Completed { get; private set; } = 1;

    public long Bytes { get; private set; }

    /// <summary>Once it is set, the clusters get the remaining messages and a goodbye. No message may be added then.</summary>
    public bool IsEnding { get; set; }

    public bool HasEnded => IsEnding && Completed == Next && lanes.All(static lane => lane.HasEnded);

    /// <summary>False if the sends that have not returned leave no room.</summary>
    public bool TryAdd(Message message, TimeSpan now)
    {
        var bytes = message.CountBytes();
        while (Bytes + bytes > maxBytes && oldest < Completed)
        {
            DiscardOldest();
        }

        if (Bytes + bytes > maxBytes)
        {
            return false;
        }

        entries[Next++] = new(message, bytes, now, latestAt);
        Bytes += bytes;
        latestAt = now;
        return true;
    }

    /// <summary>A new cluster gets all messages that are still kept, because its servers may have been running for a moment.</summary>
    public void SetClusters(IEnumerable<string> clusters) => lanes = [.. clusters.Select(LaneOf)];

    public void Report(SilentSender[] silent) => Array.ForEach(lanes, lane => lane.Silent = silent);

    /// <summary>Returns the batches to send now. The caller tells each one's <see cref="Lane"/> how that has ended.</summary>
    public List<Push> Plan(TimeSpan now)
    {
        Complete(now);
        while (oldest < Completed && now - entries[oldest].SentAt >= Limits.Patience)
        {
            DiscardOldest();
        }

        var pushes = new List<Push>();
        foreach (var lane in lanes)
        {
            while (lane.CanPush(now) && HasBatchFor(lane, now))
            {
                var batch = CreateBatch(lane, now);
                lane.Begin(batch, now);
                pushes.Add(new(lane, batch));
            }
        }

        return pushes;
    }

    private Lane LaneOf(string cluster) => allLanes.GetValueOrDefault(cluster) ?? (allLanes[cluster] = new(cluster));

    // A send waits for every cluster that keeps up. So a lost cluster delays only the sends of the first few seconds.
    private void Complete(TimeSpan now)
    {
        // While the clusters are unknown, only the timeout completes a send.
        var accepted = lanes is [] ? Completed : Next;
        foreach (var lane in lanes)
        {
            if (lane.Accepted >= oldest && !IsOverdue(lane.Accepted, now))
            {
                accepted = Math.Min(accepted, lane.Accepted);
            }
        }

        Completed = Math.Max(Completed, accepted);
        while (IsOverdue(Completed, now))
        {
            Completed++;
        }
    }

    private bool IsOverdue(long number, TimeSpan now) => number < Next && now - entries[number].SentAt >= Limits.SendTimeout;

    private bool HasBatchFor(Lane lane, TimeSpan now)
    {
        // Only a batch that follows no other may skip messages.
        if (lane.Next < oldest)
        {
            return lane.IsIdle;
        }

        return lane.Next < Next || lane.NeedsHeartbeat(now) || (IsEnding && lane.IsIdle);
    }

    private Batch CreateBatch(Lane lane, TimeSpan now)
    {
        var first = Math.Max(lane.Next, oldest);
        var messages = new List<Message>();
        for (long number = first, bytes = 0; number < Next && bytes < Limits.BatchBytes; number++)
        {
            messages.Add(entries[number].Message);
            bytes += entries[number].Bytes;
        }

        return new(sender, first, [.. messages])
        {
            AgeOfPrevious = now - (first < Next ? entries[first].PreviousAt : latestAt),
            Completed = Completed,
            AgeOfLatest = now - latestAt,
            Follows = !lane.IsIdle,
            Skipped = lane.Next < first ? DescribeSkip(lane.Next) : null,
            Silent = lane.Silent,
            IsLast = IsEnding && first + messages.Count == Next,
        };
    }

    private Skip DescribeSkip(long first) => new(first, [.. Enumerable.Range(0, Slots.Count).Where(slot => lastDiscarded[slot] >= first)]);

    private void DiscardOldest()
    {
        var entry = entries[oldest];
        foreach (var slot in Slots.Of(entry.Message))
        {
            lastDiscarded[slot] = oldest;
        }

        Bytes -= entry.Bytes;
        entries.Remove(oldest++);
    }

    private readonly record struct Entry(Message Message, long Bytes, TimeSpan SentAt, TimeSpan PreviousAt);
}
