namespace MultiDc.SignalR.Core;

/// <summary>The recent batches of all senders, which the servers of one cluster read at their own pace. Pure.</summary>
/// <param name="id">Identifies this log, which is lost with its activation.</param>
/// <param name="maxBytes">The oldest batches are discarded above this size.</param>
internal sealed class RouterLog(Guid id, long maxBytes = Limits.MaxRouterBytes)
{
    private const int OverheadBytes = 256;
    private const int BytesOfSilentSender = 64;

    private readonly Dictionary<long, Entry> entries = [];
    private readonly Dictionary<Guid, Entry> furthest = [];
    private long oldest;
    private long next;
    private long afterNews;

    public long Bytes { get; private set; }

    public Cursor End => new(id, next);

    /// <summary>False if the batch has overtaken an earlier one of its sender, who then sends both again.</summary>
    public bool TryAppend(Batch batch, TimeSpan now)
    {
        var reached = furthest.GetValueOrDefault(batch.Sender)?.Batch.Next ?? 0;
        if (batch.Follows && batch.First > reached)
        {
            return false;
        }

        var entry = entries[next++] = new(batch, now, CountBytes(batch));
        Bytes += entry.Bytes;
        if (batch.Next >= reached)
        {
            furthest[batch.Sender] = entry;
        }

        if (batch is not { Messages: [], Skipped: null, IsLast: false })
        {
            afterNews = next;
        }

        Trim(now);
        return true;
    }

    /// <summary>False if a reader can wait, because it would get only heartbeats.</summary>
    public bool HasNews(Cursor cursor) => cursor.Router != id || cursor.Position < afterNews;

    public Page Read(Cursor cursor, TimeSpan now)
    {
        if (cursor == default)
        {
            // A new server needs no earlier message, but must know where each sender stands.
            return new(End, End, [.. furthest.Values.Select(entry => new Arrival(HeartbeatAfter(entry.Batch), now - entry.ArrivedAt))]);
        }

        var first = cursor.Router == id ? Math.Max(cursor.Position, oldest) : oldest;
        var arrivals = new List<Arrival>();
        for (long position = first, bytes = 0; position < next && bytes < Limits.BatchBytes; position++)
        {
            var entry = entries[position];
            arrivals.Add(new(entry.Batch, now - entry.ArrivedAt));
            bytes += entry.Bytes;
        }

        return new(new(id, first), new(id, first + arrivals.Count), [.. arrivals]);
    }

    private static Batch HeartbeatAfter(Batch batch) =>
        batch with { First = batch.Next, Messages = [], AgeOfPrevious = TimeSpan.Zero, Skipped = null };

    private static long CountBytes(Batch batch) => OverheadBytes + batch.Messages.Sum(static message => message.CountBytes())
        + (batch.Silent.Length * BytesOfSilentSender) + (sizeof(int) * (batch.Skipped?.Slots.Length ?? 0));

    private void Trim(TimeSpan now)
    {
        while (entries.TryGetValue(oldest, out var entry) && (Bytes > maxBytes || now - entry.ArrivedAt > Limits.Patience))
        {
            entries.Remove(oldest++);
            Bytes -= entry.Bytes;
            if (ReferenceEquals(furthest.GetValueOrDefault(entry.Batch.Sender), entry))
            {
                furthest.Remove(entry.Batch.Sender);
            }
        }
    }

    private sealed record Entry(Batch Batch, TimeSpan ArrivedAt, long Bytes);
}
