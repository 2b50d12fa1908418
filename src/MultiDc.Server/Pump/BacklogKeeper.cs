using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Decides how much of the compacted log stays on disk: what other members need, within the silo's budget. <see cref="LogCompaction"/>
/// acts on it. Only the pump's own turns use this class.
/// </summary>
internal sealed class BacklogKeeper
{
    private readonly ReplicaPumpSetup setup;
    private readonly RaftNode node;
    private readonly Refills refills;
    private readonly StateSize size;
    private readonly IReplicaBacklog? store;
    private readonly BacklogBudget.Share share;

    // The store was told to drop the entries up to here.
    private ulong dropped;

    // The entries up to here count as gone, although the store may still have them.
    private ulong givenUp;
    private bool isYielding;

    public BacklogKeeper(ReplicaPumpSetup setup, RaftNode node, Refills refills, StateSize size, Action wake)
    {
        (this.setup, this.node, this.refills, this.size) = (setup, node, refills, size);
        store = setup.Storage.Backlog;
        share = setup.BacklogBudget.Join(wake);
        Needs = setup.KeepsBacklog ? new(node, refills, setup.Sender.Backlog, new(Start)) : null;
        Follow();
    }

    /// <summary>Null if this replica keeps no backlog.</summary>
    public BacklogNeeds? Needs { get; }

    /// <summary>False if entries for followers must stay in memory instead.</summary>
    public bool HasRoom => Needs is not null && !setup.BacklogBudget.IsDiskShort;

    /// <inheritdoc cref="BacklogBudget.Fullness"/>
    public double Fullness => setup.BacklogBudget.Fullness;

    /// <summary>The budget of the silo. Zero if entries stay in memory.</summary>
    public long MaxBytes => HasRoom ? setup.BacklogBudget.LimitBytes : 0;

    private ulong Start => Math.Max(dropped, store?.Start.Index.Value ?? End);

    private ulong End => node.CompactedTo.Index.Value;

    private ulong NeededAfter => Needs?.After.Value ?? ulong.MaxValue;

    private ulong UrgentAfter => Needs?.UrgentAfter.Value ?? ulong.MaxValue;

    /// <summary>About how many bytes the log has after the index, on disk and in memory.</summary>
    public long BytesAfter(LogIndex index) => StoredBytesAfter(index.Value) + (index < node.LastEntry.Index ? node.BytesAfter(index) : 0);

    /// <summary>Brings the needs up to date, and tells the node what can be read.</summary>
    public void Follow()
    {
        if (Needs is not null)
        {
            Needs.Follow(new(Math.Max(Start, givenUp)));

            // Earlier entries may go at any time. A follower that was probed there would then get a needless snapshot.
            node.BacklogStart = Needs.After;
        }
    }

    /// <summary>True if the backlog should be shortened now. Call it after <see cref="Follow"/>, and not during a compaction.</summary>
    public bool DecideToShorten()
    {
        var bytes = StoredBytesAfter(0);
        share.Leads = node.Role == RaftRole.Leader;
        share.Report(bytes, StoredBytesAfter(UrgentAfter), isYielding);
        var asked = share.Asked;
        isYielding = asked != BacklogYield.None;
        if (bytes == 0)
        {
            return false;
        }

        // What nobody needs goes first. The budget asks again if that is not enough.
        var isForAbsent = NeededAfter < Math.Min(UrgentAfter, End);
        if (NeededAfter == Start && (asked == BacklogYield.Any || (isYielding && isForAbsent)))
        {
            GiveUp($"the silo's backlogs may take {setup.BacklogBudget.LimitBytes} bytes (BacklogBytes, or half of the free disk space)");
        }
        else if (isForAbsent && IsDearerThanSnapshot(StoredBytesAfter(NeededAfter)))
        {
            GiveUp("a snapshot is much smaller");
        }

        // Each shortening is a write, so it waits for an eighth.
        var (start, needed) = (Start, Math.Min(NeededAfter, End));
        return needed > start && (isYielding || needed - start > (End - start) / 8);
    }

    /// <summary>Compacts the store's log, and keeps what is needed.</summary>
    public ValueTask CompactStoreAsync(SnapshotMetadata to, CancellationToken stopping)
    {
        if (Needs is null && to.LastIncluded.Index.Value > End)
        {
            return setup.Storage.CompactToAsync(to, stopping);
        }

        Follow();
        dropped = Math.Min(NeededAfter, to.LastIncluded.Index.Value);
        Follow();
        return store!.CompactToAsync(to, new(dropped), stopping);
    }

    /// <summary>From now on, a member that needs the entry after the index gets a snapshot.</summary>
    public void Lose(LogIndex after)
    {
        givenUp = Math.Max(givenUp, after.Value + 1);
        Follow();
    }

    public bool HasEntriesUpTo(LogIndex index) => Start < Math.Min(index.Value, End);

    /// <summary>The next compaction keeps no entry up to the index.</summary>
    public void Purge(LogIndex upTo)
    {
        if (node.Role == RaftRole.Leader && NeededAfter < upTo.Value)
        {
            GiveUp("it is old, and may hold deleted data");
        }

        givenUp = Math.Max(givenUp, upTo.Value);
        Follow();
    }

    public void GiveBackBudget() => share.Report(0, 0);

    private void GiveUp(string reason)
    {
        setup.Metrics.BacklogsDropped.Add(1);
        PumpLog.BacklogDropped(setup.Logger, setup.Sender.Address, NeededAfter, reason);
        Lose(new(NeededAfter));
    }

    private bool IsDearerThanSnapshot(long bytes)
    {
        if (bytes <= setup.Options.LargeBacklogBytes)
        {
            return false;
        }

        if (size.Bytes is null)
        {
            _ = size.CountAsync(setup.Time);
        }

        return bytes / 4 > size.Bytes;
    }

    // As if all entries had the same size.
    private long StoredBytesAfter(ulong index)
    {
        var (start, end) = (Start, End);
        var after = Math.Max(index, start);
        return after >= end ? 0 : (long)((Int128)store!.SizeBytes * (end - after) / (end - start));
    }
}
