using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Lets a follower apply the entries of several appends together, while nobody can tell. It is as if the commit index came later. So the
/// follower applies at once in these cases:
/// <list type="bullet">
/// <item>A request comes, such as a read of its own state. The pump takes none while entries are held back.</item>
/// <item>A watcher waits, or a caller waits for an index, such as that of a commit offer or a read.</item>
/// <item>An entry is neither a plain write nor a plain batch. The clocks of leases and of the shard start when it is applied.</item>
/// <item>A heartbeat comes, or the time of one has passed. Or the entries are many, or large.</item>
/// </list>
/// While the rows of the next entry are read from disk, applying would keep the follower from acknowledging appends. Then the kind and the
/// number of the entries are no reason to apply.
/// Only the pump's own turns use this class, except <see cref="IsHolding"/>.
/// </summary>
internal sealed class HeldBackApply(
    ReplicaPumpSetup setup, RaftNode node, AppliedWaits waits, LogBudget.Share memory, ReadAhead readAhead, Action wake)
{
    private LogIndex dueUpTo = node.LastEntry.Index;
    private int ticks;
    private LogIndex lastComplexEntry;
    private Task? awaitedRead;
    private volatile bool isHolding;

    /// <summary>True if committed entries are held back. A watcher that has begun to wait must then wake the pump.</summary>
    public bool IsHolding => isHolding;

    /// <summary>The node has taken a message.</summary>
    public void Hear(RaftMessage message)
    {
        if (message is not AppendRequest append)
        {
            var awaited = message switch
            {
                CommitOffer offer => offer.Index,
                ReadIndexResponse response => response.Index,
                _ => LogIndex.Zero,
            };
            dueUpTo = awaited > dueUpTo ? awaited : dueUpTo;
            Release();
            return;
        }

        foreach (var entry in append.Entries)
        {
            if (entry.Index > lastComplexEntry && !MayWait(entry))
            {
                lastComplexEntry = entry.Index;
            }
        }
    }

    public void CountTicks(int passed)
    {
        ticks += passed;
        if (ticks >= setup.Node.HeartbeatTicks)
        {
            ticks = 0;
            Release();
        }
    }

    /// <summary>What is committed now is not held back.</summary>
    public void Release() => dueUpTo = node.Commit > dueUpTo ? node.Commit : dueUpTo;

    /// <summary>True if the pump shall apply what is committed.</summary>
    public bool Decide()
    {
        if (node.Role != RaftRole.Follower)
        {
            // Writes and reads may wait for these entries, also when the leadership is lost.
            dueUpTo = node.LastEntry.Index;
            return true;
        }

        var isTooLarge = node.BytesAfter(node.Applied) > Math.Min(memory.KeptBytes, setup.Node.MaxAppendBytes);
        if (isTooLarge || node.Applied < dueUpTo || waits.Count > 0 || setup.History.Waiting > 0)
        {
            return true;
        }

        var areMany = node.Commit.Value - node.Applied.Value >= (ulong)setup.Options.ApplyTogetherEntries;
        return (areMany || node.Applied < lastComplexEntry) && !AwaitsRows();
    }

    /// <summary>The pump has done what <see cref="Decide"/> said.</summary>
    public void Publish(bool hasApplied)
    {
        var holds = !hasApplied && node.Applied < node.Commit;
        if (holds == isHolding)
        {
            return;
        }

        // Either a watcher that comes now sees this, or this sees the watcher.
        isHolding = holds;
        Interlocked.MemoryBarrier();
        if (holds && setup.History.Waiting > 0)
        {
            wake();
        }
    }

    private static bool MayWait(LogEntry entry) => entry.Kind == EntryKind.Command
        && (KeyValueCommandCodec.IsOfOneKey(entry.Payload.Span) || KeyValueCommandCodec.IsPlainBatch(entry.Payload.Span));

    private bool AwaitsRows()
    {
        var read = readAhead.FindPending(node.Applied);
        if (read is not null && read != awaitedRead)
        {
            awaitedRead = read;
            _ = WakeAfterAsync(read);
        }

        return read is not null;
    }

    private async Task WakeAfterAsync(Task read)
    {
        await read;
        wake();
    }
}
