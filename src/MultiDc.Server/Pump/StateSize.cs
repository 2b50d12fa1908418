using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// The keys and bytes of a shard, on every replica. They begin with an empty state, a snapshot or a <see cref="SizeRecord"/>, and each
/// applied entry is added. The rows are counted only if the record is missing or older than they are. The pump's turns change the size,
/// and any thread may ask for it.
/// </summary>
internal sealed partial class StateSize(
    ReplicaPumpSetup setup, KeyValueStateMachine stateMachine, PumpTurns turns, CancellationToken stopping)
{
    // About what a row has besides key and value.
    private const int RowHeaderBytes = 26;

    // A smaller shard is counted faster than its record is written.
    private const long LeastSavedBytes = 1 << 20;
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LastSavePatience = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();

    // The size when the state machine was loaded, and its change up to the last applied entry.
    private ShardSize? start;
    private ShardSize change;
    private EntryId applied;

    private SizeRecord? saved;
    private Task saving = Task.CompletedTask;
    private ITimer? saveTimer;
    private bool hasCountedForQuota;

    /// <summary>The size of the applied state. Null if it is not known.</summary>
    public ShardSize? Current
    {
        get
        {
            lock (gate)
            {
                return start + change;
            }
        }
    }

    /// <summary>The bytes of keys and values. Null if they are not known.</summary>
    public long? Bytes => Current?.Bytes;

    /// <summary>About the bytes of a snapshot. It may be outdated while <see cref="Current"/> is not known.</summary>
    public long? RowBytes => (Current ?? saved?.Size) is { } size ? size.Bytes + (size.Keys * RowHeaderBytes) : null;

    // The log has the entries up to the record, so the size is known when they are applied again.
    private bool IsBeforeRecord => saved is { } record && record.Index > applied.Index;

    private SizeRecord? Unsaved =>
        saved?.Index != applied.Index && Current is { } size && (size.Bytes >= LeastSavedBytes || MaxBytes is not null)
            ? new SizeRecord(applied.Index, size)
            : null;

    /// <summary>Call this when the state machine has loaded the rows of an opening.</summary>
    public async ValueTask OpenAsync()
    {
        try
        {
            saved = setup.Sizes is { } sizes && await sizes.Load() is { } bytes ? SizeRecord.Decode(bytes.Span) : null;
        }
        catch (Exception exception)
        {
            LogNoRecord(setup.Logger, setup.Sender.Address, exception.Message);
        }

        Reset(saved is { } record && record.Index == setup.Storage.State.Applied ? record.Size : null);
        stateMachine.MarkedIndex = saved?.Index ?? default;
    }

    /// <summary>Call this when the state machine has loaded the rows of a snapshot.</summary>
    public void Reset(ShardSize? size)
    {
        lock (gate)
        {
            (start, change) = (stateMachine.WasNeverWritten ? default(ShardSize) : size, default);
            applied = new(default, setup.Storage.State.Applied);
        }
    }

    /// <summary>Call this when entries are applied, before their writers get answers.</summary>
    public void NoteApplied(EntryId last)
    {
        lock (gate)
        {
            (applied, change) = (last, stateMachine.SizeChange);
            start ??= saved?.Size - stateMachine.SizeChangeAtMark;
        }
    }

    /// <summary>Call this after each round of the pump.</summary>
    public void Keep()
    {
        if (setup.Sizes is null || saveTimer is not null)
        {
            return;
        }

        if (Unsaved is not null)
        {
            // All replicas of the silo save at the same moments, so that they share a write.
            var pause = SaveInterval - TimeSpan.FromTicks(setup.Time.GetElapsedTime(0).Ticks % SaveInterval.Ticks);
            saveTimer = setup.Time.CreateTimer(_ => turns.Continue(BeginSave), null, pause, Timeout.InfiniteTimeSpan);
        }
        else if (!hasCountedForQuota && Current is null && !IsBeforeRecord && MaxBytes is not null)
        {
            // Followers count too, so that they know the size when they are elected.
            hasCountedForQuota = true;
            _ = CountAsync(setup.Time);
        }
    }

    /// <summary>Saves the size for the next opening, unless the pump has failed. Never throws.</summary>
    public async ValueTask CloseAsync(PumpStop stop)
    {
        saveTimer?.Dispose();
        if (setup.Sizes is not null && stop.Reason == PumpStopReason.Requested && Unsaved is { } record)
        {
            // If the disk hangs, the next opening counts.
            await SaveAsync(record).WaitAsync(LastSavePatience, setup.Time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private void BeginSave()
    {
        saveTimer?.Dispose();
        saveTimer = null;
        if (saving.IsCompleted && Unsaved is { } record)
        {
            saving = SaveAsync(record);
        }
    }

    private async Task SaveAsync(SizeRecord record)
    {
        saved = record;
        try
        {
            await setup.Sizes!.Save(record.Encode());
        }
        catch (Exception exception)
        {
            LogNoRecord(setup.Logger, setup.Sender.Address, exception.Message);
        }
    }

    [LoggerMessage(1771, LogLevel.Debug, "Replica {Replica} cannot read or write the record of its size: {Reason}")]
    private static partial void LogNoRecord(ILogger logger, ReplicaAddress replica, string reason);
}
