using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// A write reads the row that it replaces. If that is on disk, the state machine would wait for one row after the other. So the store reads
/// the rows of appended entries together, while these are replicated. While the store seldom needs the disk, that pays only for the large
/// batches of bulk loads. Only the pump's own turns use this class.
/// </summary>
internal sealed class ReadAhead(IReplicaState state, TimeProvider time)
{
    // The pump sends no heartbeat while it waits, and the reads of all shards may be before its own. Those of the state machine pass them.
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(50);

    // More could push the first rows out of the cache before they are used.
    private const long MaxBytesOfBatch = 4 * 1024 * 1024;

    private const int LeastBytesOfLargeBatch = 2048;
    private const int LeastKeysOfLargeBatch = 32;

    // In the order of the log. Each has entries that are not applied yet, so the limits of the log are also the limits of this queue.
    private readonly Queue<(LogIndex First, LogIndex Last, Task Reading)> begun = new();
    private LogIndex lastBegun;

    /// <summary>Begins to read for entries that were appended to the log.</summary>
    public void Begin(IReadOnlyList<LogEntry> entries)
    {
        if (entries.Count == 0)
        {
            return;
        }

        if (entries[0].Index <= lastBegun)
        {
            // Another leader replaces entries.
            begun.Clear();
        }

        lastBegun = entries[^1].Index;
        if (state.ReadsFromDisk || HasLargeBatch(entries))
        {
            begun.Enqueue((entries[0].Index, lastBegun, ReadAsync(entries)));
        }
    }

    /// <summary>Returns the unfinished read that the first entry after <paramref name="applied"/> would wait for, if any.</summary>
    public Task? FindPending(LogIndex applied)
    {
        ForgetBefore(applied.Next());
        return begun.TryPeek(out var next) && next.First <= applied.Next() && !next.Reading.IsCompleted ? next.Reading : null;
    }

    /// <summary>Waits for the rows of the entries that are applied next.</summary>
    public ValueTask WaitAsync(IReadOnlyList<LogEntry> entries) =>
        begun.Count == 0 && !state.ReadsFromDisk ? ValueTask.CompletedTask : WaitBrieflyAsync(entries);

    // Not Task.WaitAsync, which would need the thread pool to end even if the rows come in time.
    private async ValueTask WaitBrieflyAsync(IReadOnlyList<LogEntry> entries)
    {
        var readings = TakeReadings(entries);
        if (readings.TrueForAll(static reading => reading.IsCompleted))
        {
            return;
        }

        var ended = new TaskCompletionSource();
        using var timer = time.CreateTimer(_ => ended.TrySetResult(), null, LongestWait, Timeout.InfiniteTimeSpan);
        _ = EndAfterAllAsync();
        await ended.Task;

        async Task EndAfterAllAsync()
        {
            foreach (var reading in readings)
            {
                await reading;
            }

            ended.TrySetResult();
        }
    }

    private List<Task> TakeReadings(IReadOnlyList<LogEntry> entries)
    {
        var (first, last, readings) = (entries[0].Index, entries[^1].Index, new List<Task>());
        ForgetBefore(first);
        if (state.ReadsFromDisk && (begun.Count == 0 || begun.Peek().First > first))
        {
            // These entries were appended before a restart, or while all rows were in memory.
            readings.Add(ReadAsync(entries));
        }

        while (begun.TryPeek(out var next) && next.First <= last)
        {
            readings.Add(next.Reading);
            if (next.Last > last)
            {
                break;
            }

            begun.Dequeue();
        }

        return readings;
    }

    private void ForgetBefore(LogIndex first)
    {
        while (begun.TryPeek(out var passed) && passed.Last < first)
        {
            begun.Dequeue();
        }
    }

    private Task ReadAsync(IReadOnlyList<LogEntry> entries) => state.FetchAsync(
        entries.SelectMany(KeysOf).Select(static key => StateRows.EntryKey(key.Span)), MaxBytesOfBatch, entries[^1].Index);

    private static bool HasLargeBatch(IReadOnlyList<LogEntry> entries)
    {
        for (var i = 0; i < entries.Count; i++)
        {
            // Decoding takes time, so the first large entry decides.
            if (entries[i].Payload.Length >= LeastBytesOfLargeBatch && !KeyValueCommandCodec.IsOfOneKey(entries[i].Payload.Span))
            {
                return KeysOf(entries[i]).Count() >= LeastKeysOfLargeBatch;
            }
        }

        return false;
    }

    public static IEnumerable<ReadOnlyMemory<byte>> KeysOf(LogEntry entry)
    {
        try
        {
            return (entry.Kind == EntryKind.Command ? KeyValueCommandCodec.Decode(entry.Payload) : null) switch
            {
                WriteCommand write => KeysOf(write.Operation),
                SplitCommand { From.Pass: > 0 } import => import.Rows.Where(static row => row.Key.Span is [StateRows.EntryPrefix, ..])
                    .Select(static row => StateRows.KeyOfEntryRow(row.Key)),
                _ => [],
            };
        }
        catch (FormatException)
        {
            // The entry may never be committed. If it is, the state machine stops at it.
            return [];
        }
    }

    private static IEnumerable<ReadOnlyMemory<byte>> KeysOf(WriteOperation operation) => operation.Content switch
    {
        BatchOperation batch => batch.Keys,

        // Their keys only name the shard.
        GrantLeaseOperation or KeepAliveOperation or RevokeLeaseOperation or ForgetGuardOperation or TransactionStep => [],
        _ => [operation.Key],
    };
}
