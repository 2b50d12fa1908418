using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// The bytes of all keys and values of a shard. A background task counts the rows once, in a view of the state. What is applied meanwhile
/// and later is added, so the number stays exact. It costs nothing if nobody asks. It is not part of the stored state, which earlier
/// versions must be able to read.
/// </summary>
internal sealed class StateSize(IReplicaState state, KeyValueStateMachine stateMachine, PumpTurns turns)
{
    // At most 20 MiB each second. A small row costs about as much as this many bytes.
    private const int BytesBetweenPauses = 1 << 20;
    private const int BytesOfRow = 200;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private volatile Counted? counted;
    private volatile TimeProvider? pacing;
    private int counting;

    /// <summary>The number of bytes without later changes, and how often the state machine had been loaded.</summary>
    private sealed record Counted(long Bytes, int Loads);

    /// <summary>The bytes of the applied state. Null if they have not been counted yet. Any thread may ask.</summary>
    public long? Bytes => counted is { } known && known.Loads == stateMachine.Loads ? known.Bytes + stateMachine.SizeChange : null;

    /// <summary>Counts the bytes, unless another call does so. Ends when they are counted, or cannot be counted now.</summary>
    /// <param name="pace">The clock, for a caller who can wait: the count makes pauses. Null ends the pauses of another call.</param>
    public async Task CountAsync(TimeProvider? pace = null)
    {
        var isCounting = Interlocked.Exchange(ref counting, 1) != 0;
        if (!isCounting || pace is null)
        {
            pacing = pace;
        }

        if (isCounting)
        {
            return;
        }

        try
        {
            // On a turn, so that the view and the known changes belong to the same moment.
            if (await turns.RunAsync(Begin, null) is not { } begun)
            {
                return;
            }

            using (begun.View)
            {
                // Not on the thread pool: an embedded store reads all rows without a pause.
                var bytes = await Task.Factory.StartNew(
                    () => CountAsync(begun.View), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
                counted = new(bytes - begun.Since.Bytes, begun.Since.Loads);
            }
        }
        catch (Exception exception)
            when (exception is FencedException or ObjectDisposedException or StoreUnavailableException or StoreFailedException)
        {
            // The pump learns of it by itself. The next caller counts again.
        }
        finally
        {
            Volatile.Write(ref counting, 0);
        }
    }

    private (IReplicaStateView View, Counted Since)? Begin() => (state.OpenView(), new(stateMachine.SizeChange, stateMachine.Loads));

    private async Task<long> CountAsync(IReplicaStateView view)
    {
        var (bytes, sincePause) = (0L, 0L);
        await foreach (var row in view.ScanAsync(StateRows.EntryKey([]), StateRows.AfterEntries))
        {
            var entry = StateRows.DecodeEntry(StateRows.KeyOfEntryRow(row.Key), row.Value);
            bytes += entry.Key.Length + entry.Value.Length;
            sincePause += entry.Key.Length + entry.Value.Length + BytesOfRow;
            if (sincePause >= BytesBetweenPauses && pacing is { } time)
            {
                sincePause = 0;
                await Task.Delay(Pause, time);
            }
        }

        return bytes;
    }
}
