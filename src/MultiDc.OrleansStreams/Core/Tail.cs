namespace MultiDc.OrleansStreams.Core;

/// <summary>The records of the last moments, from which subscribers that keep up are served without a read.</summary>
internal sealed class Tail
{
    private const int MaxBytes = 2 * StreamLimits.PublicationBytes;
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);

    private readonly Queue<(EventRecord Record, TimeSpan AddedAt)> records = new();
    private long bytes;

    public bool IsEmpty => records.Count == 0;

    public void Add(EventRecord record, TimeSpan now)
    {
        records.Enqueue((record, now));
        bytes += record.Size;
    }

    public void Trim(Position slowestCursor, TimeSpan now)
    {
        while (records.TryPeek(out var oldest)
            && (oldest.Record.Key.Last <= slowestCursor || bytes > MaxBytes || now - oldest.AddedAt > MaxAge))
        {
            bytes -= records.Dequeue().Record.Size;
        }
    }

    /// <summary>Null if the next event after the cursor must be read from the store.</summary>
    public Page? Find(Position cursor, Position last)
    {
        if (cursor >= last)
        {
            return new([], last);
        }

        if (!records.TryPeek(out var oldest) || oldest.Record.Start.Previous > cursor)
        {
            return null;
        }

        return new([.. records.Select(static one => one.Record).Where(record => record.Key.Last > cursor)], last);
    }
}
