using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Writes what the node wants durable, and sends the node's messages. A message that depends on a write leaves when that is durable. There
/// is one write at a time. Only the pump's own turns use this class.
/// <para>
/// Most writes run in the background (<see cref="ReadyWrite.MayRunInBackground"/>). The pump goes on meanwhile: reads and later entries do
/// not wait for the disk, and the entries that have come by then are written together. When <see cref="PumpKeepalive"/> gives up on a
/// write, the pump waits for it, and so falls silent. A pump without keepalives does that after half an election timeout.
/// </para>
/// </summary>
internal sealed class ReplicaWriter(
    ReplicaPumpSetup setup, RaftNode node, SnapshotArrivals arrivals, LogCompaction compaction, WriteTraces traces, Action wakeWhenWritten,
    PumpKeepalive? keepalive)
{
    private readonly IReplicaStorage storage = setup.Storage;
    private IReadOnlyList<RaftMessage> messagesWhenDurable = [];
    private long startedAt;
    private int backgroundTicksLeft;
    private bool isInBackground;
    private Action? noteWritten;
    private volatile bool wakesWhenWritten = true;

    // When a write has ended that did not wake the pump.
    private long writtenAt;

    /// <summary>The write that has not ended. Null if there is none.</summary>
    public Task? CurrentWrite { get; private set; }

    public void CountTicks(int passed) => backgroundTicksLeft -= passed;

    /// <summary>Begins the write of a Ready, and sends the messages that need not wait for it.</summary>
    public async ValueTask BeginAsync(Ready ready)
    {
        // Other replicas count some answers in a quorum, or rely on them as promises. Before these leave, the store must confirm the epoch:
        // that no newer opening of this replica exists. RocksDB confirms it in memory, so these answers leave now. PostgreSQL would need a
        // query for it. But a write also confirms the epoch, so there the answers wait for the write, if there is one.
        var needsEpoch = NeedConfirmedEpoch(ready.Messages);
        var waitsForWrite = needsEpoch && ready.Write is not null && !storage.CanBeReadAnywhere;
        if (needsEpoch && !waitsForWrite)
        {
            await storage.ConfirmEpochAsync();
        }

        if (ready.Write is { } write)
        {
            if (write.Snapshot is not null)
            {
                // The snapshot replaces the log that is being compacted. If the compaction fails, LogCompaction reports it.
                await compaction.OfStore
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }

            startedAt = setup.Time.GetTimestamp();
            Volatile.Write(ref writtenAt, long.MaxValue);
            if (write.HardState is not null)
            {
                setup.Metrics.HardStatesWritten.Add(1);
            }

            traces.BeginFlush(write.Entries);
            CurrentWrite = storage.WriteAsync(new()
            {
                HardState = write.HardState,
                Install = write.Snapshot is null ? null : await arrivals.TakeStagedAsync(write.Snapshot),
                Entries = write.Entries,
            }).AsTask();
            messagesWhenDurable = waitsForWrite ? [.. ready.Messages, .. write.MessagesWhenDurable] : write.MessagesWhenDurable;
            keepalive?.NoteWrite(CurrentWrite, write);
            isInBackground = write.MayRunInBackground && storage.CanGoOnWhileWriting;
            backgroundTicksLeft = setup.Node.ElectionTimeoutTicks / 2;
            if (isInBackground && !CurrentWrite.IsCompleted)
            {
                CurrentWrite.GetAwaiter().UnsafeOnCompleted(noteWritten ??= NoteWritten);
            }
        }

        if (!waitsForWrite)
        {
            Send(ready.Messages);
        }
    }

    /// <summary>
    /// Ends a round: decides whether the end of the write must wake the pump. A leader that waits for a follower anyway finds it with the
    /// answer, or at its next heartbeat.
    /// </summary>
    public void ExpectEnd()
    {
        if (setup.Options.WakeForEveryWrite)
        {
            return;
        }

        // A trace tells when its flush has ended.
        wakesWhenWritten = CurrentWrite is not null && (!node.IsWriteUneventful || messagesWhenDurable.Count > 0 || traces.OpenCount > 0);
        if (wakesWhenWritten)
        {
            // Either NoteWritten sees the decision, or this sees that the write has ended.
            Interlocked.MemoryBarrier();
            if (CurrentWrite!.IsCompleted)
            {
                wakeWhenWritten();
            }
        }
    }

    /// <summary>Like <see cref="EndAsync"/>, but does nothing while the write may go on in the background.</summary>
    public ValueTask EndUnlessInBackgroundAsync() =>
        CurrentWrite is { IsCompleted: false } && isInBackground && (backgroundTicksLeft > 0 || keepalive?.ExcusesWrite == true)
            ? ValueTask.CompletedTask
            : EndAsync();

    /// <summary>
    /// Waits until the current write is durable, sends the messages that waited for it, and tells the node. Does nothing if there is none.
    /// </summary>
    public async ValueTask EndAsync()
    {
        if (CurrentWrite is null)
        {
            return;
        }

        await CurrentWrite;
        CurrentWrite = null;
        traces.EndFlush();
        var endedAt = Math.Max(startedAt, Math.Min(Volatile.Read(ref writtenAt), setup.Time.GetTimestamp()));
        setup.Metrics.PersistDuration.Record(setup.Time.GetElapsedTime(startedAt, endedAt).TotalSeconds);
        Send(messagesWhenDurable);
        node.ReportDurable();
    }

    // Not on the pump's turn. The pump may have ended this write already, and begun another.
    private void NoteWritten()
    {
        var write = CurrentWrite;
        if (wakesWhenWritten || write is { IsFaulted: true } or { IsCanceled: true })
        {
            wakeWhenWritten();
        }
        else if (write is { IsCompleted: true })
        {
            Volatile.Write(ref writtenAt, setup.Time.GetTimestamp());
        }
    }

    private void Send(IReadOnlyList<RaftMessage> messages)
    {
        if (messages.Count > 0)
        {
            setup.Transport.Send(setup.Sender, messages);
            keepalive?.NoteSent(messages);
        }
    }

    // A leader's own requests need no confirmation.
    private static bool NeedConfirmedEpoch(IReadOnlyList<RaftMessage> messages)
    {
        for (var i = 0; i < messages.Count; i++)
        {
            if (messages[i] is AppendAccepted or HeartbeatResponse or VoteResponse or QuiesceResponse or ReadIndexResponse)
            {
                return true;
            }
        }

        return false;
    }
}
