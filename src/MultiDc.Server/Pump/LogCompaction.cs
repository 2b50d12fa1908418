using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Removes the part of the log that the state makes unnecessary (dissertation §5). Only the pump's own turns use this class.
/// What other members lack stays on disk (<see cref="BacklogKeeper"/>). Without a backlog it stays in memory, and only while they answer.
/// </summary>
internal sealed class LogCompaction(
    ReplicaPumpSetup setup, RaftNode node, LogBudget.Share memory, Refills refills, BacklogKeeper backlog, PumpTurns turns,
    BackgroundWork background, CancellationToken stopping)
{
    // The memory of an entry beyond its SizeBytes: its object, and its places in the lists of the log.
    private const int EntryOverheadBytes = 64;

    private readonly ReplicaPumpOptions options = setup.Options;
    private readonly IReplicaStorage storage = setup.Storage;
    private long logHeld;
    private bool isUnderWay;
    private bool shortensBacklog;

    // Applied entries that stay for followers although the silo has asked for their memory. They count in the budget for refills.
    private long heldForFollowers;

    // True while the compaction under way frees memory for the silo: it has asked for that, or the group is silent.
    private bool isForSilo;

    // While a purge waits: the entries up to the index must go, whoever needs them.
    private TaskCompletionSource<bool>? purge;
    private LogIndex purgeTo;

    /// <summary>The last compaction of the store. It may have failed.</summary>
    public Task OfStore { get; private set; } = Task.CompletedTask;

    /// <summary>Begins a compaction if the log in memory is large, or the logs of the silo are together, or the backlog is.</summary>
    public void BeginIfLarge()
    {
        shortensBacklog |= !isUnderWay && backlog.DecideToShorten();
        BeginForMemory();
        if (shortensBacklog && !isUnderWay)
        {
            CompactOnNextTurn(null);
        }

        if (purge is not null && !isUnderWay)
        {
            ContinuePurge();
        }
    }

    /// <summary>Removes the entries up to an index from the log and the backlog. False if they are still needed.</summary>
    public Task<bool> PurgeAsync(LogIndex upTo)
    {
        // A refill that takes longer than the period of purges would otherwise never end.
        if (purge is not null || node.Applied < upTo || refills.KeptAfter < upTo)
        {
            return Task.FromResult(false);
        }

        purgeTo = upTo;
        purge = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return purge.Task;
    }

    public void EndPurge(bool isDone)
    {
        purge?.SetResult(isDone);
        purge = null;
        purgeTo = LogIndex.Zero;
    }

    private void ContinuePurge()
    {
        if (node.CompactedTo.Index >= purgeTo && !backlog.HasEntriesUpTo(purgeTo))
        {
            EndPurge(isDone: true);
        }
        else if (storage.State.DurableApplied >= purgeTo)
        {
            CompactOnNextTurn(null);
        }
        else
        {
            FlushThenCompact();
        }
    }

    private void BeginForMemory()
    {
        if (logHeld > 0 && node.RetainedBytes <= (node.Role == RaftRole.Leader ? 8 : 1) * options.CompactAfterBytes)
        {
            setup.RefillBudget.TryHold(ref logHeld, 0);
        }

        Report();
        if (!isUnderWay && (memory.IsAsked || (node.IsQuiesced && node.RetainedBytes > options.CompactSilentAfterBytes)))
        {
            BeginForSilo();
            return;
        }

        if (isUnderWay || node.RetainedBytes < options.CompactAfterBytes / 2)
        {
            return;
        }

        // A flush covers all replicas of the store. If another one's flush has covered half of this log, compact without a flush.
        var (first, last) = (node.CompactedTo.Index.Value, node.LastEntry.Index.Value);
        var half = first + ((last - first) / 2);
        if (storage.State.DurableApplied.Value > half && CompactableTo() > half)
        {
            CompactOnNextTurn(null);
            return;
        }

        // Flush only if many entries can go. Most of the bytes may be in entries that must stay, or that are not applied yet.
        if (node.RetainedBytes < options.CompactAfterBytes || CompactableTo() <= first + Math.Max(EntriesToKeep / 2, (last - first) / 8))
        {
            return;
        }

        // With large entries, those that stay are most of the log. Each needless flush makes a small file that the store must merge.
        if (options.SkipsNeedlessFlushes && CompactableTo() <= storage.State.DurableApplied.Value)
        {
            CompactOnNextTurn(null);
            return;
        }

        FlushThenCompact();
    }

    /// <summary>Tells the silo's budget how large the log is.</summary>
    public void Report()
    {
        if (heldForFollowers > 0)
        {
            setup.RefillBudget.TryHold(ref heldForFollowers, Math.Min(heldForFollowers, BytesToHoldAfter(NeededAfter())));
        }

        var hasCompacted = isForSilo && !isUnderWay;
        isForSilo &= isUnderWay;
        var applied = Math.Max(0, AppliedBytesAfter(0) - logHeld - heldForFollowers);
        memory.Report(applied, BytesAfter(node.Applied.Value), hasCompacted);
    }

    /// <summary>Returns this replica's part of the silo's budget for long logs.</summary>
    public void GiveBackBudget()
    {
        setup.RefillBudget.TryHold(ref logHeld, 0);
        setup.RefillBudget.TryHold(ref heldForFollowers, 0);
    }

    private void BeginForSilo()
    {
        isForSilo = true;
        var to = CompactableForSiloTo();
        if (to <= node.CompactedTo.Index.Value)
        {
            Report();
        }
        else if (to <= storage.State.DurableApplied.Value)
        {
            CompactOnNextTurn(null);
        }
        else
        {
            FlushThenCompact();
        }
    }

    /// <summary>
    /// The silo needs the memory, so only a few applied entries stay. What followers lack stays too, while the budget for refills has room.
    /// </summary>
    private ulong CompactableForSiloTo()
    {
        var applied = node.Applied.Value;
        var kept = Math.Min((ulong)options.KeepEntries, applied);
        var keptBytes = Math.Min(memory.KeptBytes, node.IsQuiesced ? options.CompactSilentAfterBytes / 4 : long.MaxValue);
        while (kept > 0 && AppliedBytesAfter(applied - kept) > keptBytes)
        {
            kept /= 2;
        }

        var needed = NeededAfter();
        if (needed < applied - kept && !backlog.HasRoom && setup.RefillBudget.TryHold(ref heldForFollowers, BytesToHoldAfter(needed)))
        {
            return needed;
        }

        GiveBackBudget();
        return applied - kept;
    }

    // Followers need the entries after this index.
    private ulong NeededAfter() => Math.Min(
        node.LeastMatchHeard(8 * options.CompactAfterBytes).Value,
        Math.Min(refills.KeptAfter?.Value ?? ulong.MaxValue, FollowersKeepAfter ?? ulong.MaxValue));

    private long BytesToHoldAfter(ulong index) => Math.Max(0, AppliedBytesAfter(index) - logHeld);

    private long AppliedBytesAfter(ulong index) => BytesAfter(Math.Min(index, node.Applied.Value)) - BytesAfter(node.Applied.Value);

    private long BytesAfter(ulong index) => node.BytesAfter(new(index))
        + (EntryOverheadBytes * (long)(node.LastEntry.Index.Value - Math.Max(index, node.CompactedTo.Index.Value)));

    private void FlushThenCompact()
    {
        isUnderWay = true;
        background.Add(FlushThenCompactAsync());

        async Task FlushThenCompactAsync()
        {
            Exception? failure = null;
            try
            {
                await storage.State.FlushAsync(stopping);
            }
            catch (Exception exception)
            {
                failure = exception;
            }

            CompactOnNextTurn(failure);
        }
    }

    // Some entries stay for followers that are a little behind, unless they are so large that this would defeat the purpose.
    private ulong EntriesToKeep => node.RetainedBytes > 4 * options.CompactAfterBytes ? 0UL : (ulong)options.KeepEntries;

    /// <summary>
    /// A follower that is connected but behind must find its next entries. Otherwise, under load, it would need one snapshot after another
    /// and never catch up. Without a backlog these are in memory, so there is a limit. For a follower that is being refilled the log
    /// may be longer, within the silo's budget.
    /// </summary>
    private ulong CompactableTo()
    {
        var isOnDisk = backlog.HasRoom;
        var keptForAny = isOnDisk ? options.CompactAfterBytes / 2 : 8 * options.CompactAfterBytes;
        var to = Math.Min(node.Applied.Value - Math.Min(node.Applied.Value, EntriesToKeep), node.LeastMatchHeard(keptForAny).Value);
        if (isOnDisk)
        {
            return to;
        }

        if (FollowersKeepAfter is { } learners && learners < to)
        {
            return setup.RefillBudget.TryHold(ref logHeld, Math.Max(0, node.BytesAfter(new(learners)) - options.CompactAfterBytes))
                ? learners : to;
        }

        var refilled = refills.KeptAfter is { } after && after.Value < to ? after : (LogIndex?)null;
        var needed = refilled is { } from ? Math.Max(0, node.BytesAfter(from) - keptForAny) : 0;
        var mayKeep = setup.RefillBudget.TryHold(ref logHeld, needed);
        return mayKeep ? refilled?.Value ?? to : to;
    }

    /// <summary>
    /// While a learner gets a snapshot, another replica may become the leader. It can let the learner finish that snapshot only if it has
    /// the log after it. So followers keep the log since the learner came, as long as that is not much. Null: they need not.
    /// </summary>
    private ulong? FollowersKeepAfter => options.FinishSnapshots && node.Role != RaftRole.Leader && refills.IsEmpty
        && node.LearnersSince is { } since && node.BytesAfter(since) <= 8 * options.CompactAfterBytes
            ? since.Value - Math.Min(since.Value, (ulong)options.KeepEntries)
            : null;

    private void CompactOnNextTurn(Exception? failure)
    {
        isUnderWay = true;
        _ = turns.ContinueAsync(async () =>
        {
            isUnderWay = false;
            if (failure is not null)
            {
                System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(failure);
            }

            await CompactAsync();
            return true;
        });
    }

    // A database takes its time. The pump continues meanwhile, or the followers would miss their leader.
    private async ValueTask CompactAsync()
    {
        refills.Follow(node);
        var to = new LogIndex(Math.Min(isForSilo ? CompactableForSiloTo() : CompactableTo(), storage.State.DurableApplied.Value));
        if (purge is not null && storage.State.DurableApplied >= purgeTo)
        {
            to = to > purgeTo ? to : purgeTo;
            shortensBacklog |= backlog.HasEntriesUpTo(purgeTo);
            backlog.Purge(purgeTo);
        }

        if (to <= node.CompactedTo.Index && !shortensBacklog)
        {
            return;
        }

        (to, shortensBacklog) = (to > node.CompactedTo.Index ? to : node.CompactedTo.Index, false);
        OfStore = backlog.CompactStoreAsync(node.SnapshotAt(to), stopping).AsTask();
        if (storage.CanGoOnWhileCompacting && !OfStore.IsCompleted)
        {
            isUnderWay = true;
            background.Add(CompactNodeAfterStoreAsync());
            return;
        }

        await OfStore;
        CompactNode(to);

        async Task CompactNodeAfterStoreAsync()
        {
            var ofStore = OfStore;
            await ofStore.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            _ = turns.ContinueAsync(async () =>
            {
                isUnderWay = false;
                await ofStore;
                CompactNode(to);
                return true;
            });
        }
    }

    private void CompactNode(LogIndex to)
    {
        node.CompactTo(to);
        foreach (var (follower, pause) in refills.Overtake(to < node.LogStart ? to : node.LogStart))
        {
            var (setting, bytes) = backlog.HasRoom
                ? ("BacklogBytes", setup.BacklogBudget.LimitBytes)
                : ("RefillLogBytes", setup.RefillBudget.MaxLogBytes);
            setup.Metrics.RefillsOvertaken.Add(1);
            PumpLog.Overtaken(setup.Logger, setup.Sender.Address, setup.Members.PlaceOf(follower), setting, bytes, pause);
        }
    }
}
