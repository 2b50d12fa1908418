using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>Counts the rows of a shard whose size is not known, and says what a quota allows meanwhile.</summary>
internal sealed partial class StateSize
{
    // At most 20 MiB each second. A small row costs about as much as this many bytes.
    private const int BytesBetweenPauses = 1 << 20;
    private const int BytesOfRow = 200;

    // Up to this quota a count takes less than a client waits. Above it, a shard may grow by one part while it is counted.
    private const long MaxSmallQuotaBytes = 64 << 20;
    private const int PartsOfQuota = 100;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<SemaphoreSlim, Task> counts = [];
    private long? changeAtFirstWrite;

    /// <summary>The shard's quota. Null if it has none.</summary>
    public long? MaxBytes => setup.Sizes?.MaxBytes();

    /// <summary>The silo's bounds for counting.</summary>
    public CountLanes? Lanes => setup.Sizes?.Lanes;

    /// <summary>The bytes by which the leader of this term judges a write. Null if the write must wait until it knows more.</summary>
    public long? FindUsedBytes(Term term, long maxBytes)
    {
        lock (gate)
        {
            if (applied.Term != term)
            {
                // What earlier leaders have accepted is not applied yet.
                return null;
            }

            if (Bytes is { } known)
            {
                return known;
            }

            var isSmall = maxBytes <= MaxSmallQuotaBytes;
            _ = CountInAsync(isSmall ? Lanes?.Small : Lanes?.Large, pace: null);
            var growth = change.Bytes - (changeAtFirstWrite ??= change.Bytes);
            var estimate = (saved?.Size.Bytes ?? 0) + change.Bytes;
            return !isSmall && growth < maxBytes / PartsOfQuota && estimate < maxBytes ? estimate : null;
        }
    }

    /// <summary>Counts the rows, unless the size is known. Ends when it is, or when they cannot be counted now.</summary>
    /// <param name="pace">The clock, for a caller who can wait: the count makes pauses.</param>
    public Task CountAsync(TimeProvider? pace = null) => CountInAsync(pace is null ? Lanes?.Large : Lanes?.Paced, pace);

    private Task CountInAsync(SemaphoreSlim? lane, TimeProvider? pace)
    {
        lock (gate)
        {
            return lane is null || start is not null ? Task.CompletedTask
                : counts.GetValueOrDefault(lane) is { IsCompleted: false } begun ? begun
                : counts[lane] = Task.Run(() => WaitAndCountAsync(lane, pace), CancellationToken.None);
        }
    }

    private async Task WaitAndCountAsync(SemaphoreSlim lane, TimeProvider? pace)
    {
        try
        {
            await CountLanes.EnterAsync(lane, Timeout.InfiniteTimeSpan, setup.Metrics, stopping);
            try
            {
                await CountRowsAsync(pace);
            }
            finally
            {
                lane.Release();
            }
        }
        catch (Exception exception)
        {
            // The next caller counts again.
            LogNotCounted(setup.Logger, setup.Sender.Address, exception.Message);
        }
    }

    private async Task CountRowsAsync(TimeProvider? pace)
    {
        // On a turn, so that the view and the change belong to the same moment.
        if (await turns.RunAsync(Begin, null) is not { } begun)
        {
            return;
        }

        using var view = begun.View;
        var (size, sincePause) = (default(ShardSize), 0L);
        await foreach (var row in view.ScanUncachedAsync(StateRows.EntryKey([]), StateRows.AfterEntries, stopping))
        {
            size += StateRows.SizeOf(row);
            sincePause += row.Key.Length + row.Value.Length + BytesOfRow;
            if (sincePause >= BytesBetweenPauses)
            {
                sincePause = 0;
                await (pace is null ? Task.CompletedTask : Task.Delay(Pause, pace, stopping));
                if (Current is not null)
                {
                    // A faster count or a snapshot has brought the size.
                    return;
                }
            }
        }

        lock (gate)
        {
            start ??= size - begun.Change;
        }

        turns.Continue(Keep);

        (IReplicaStateView View, ShardSize Change)? Begin() => Current is null ? (setup.Storage.State.OpenView(), change) : null;
    }

    [LoggerMessage(1772, LogLevel.Debug, "Replica {Replica} has not counted its rows: {Reason}")]
    private static partial void LogNotCounted(ILogger logger, ReplicaAddress replica, string reason);
}
