using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// The followers that this leader refills: each gets a snapshot, and then the log after it. This log is kept until the follower has caught
/// up. This class decides, and the pump acts.
/// <para>
/// If more is written meanwhile than may be kept, the refill was in vain. The next one begins after a pause, which is as long as the refill
/// took, and doubles each time. So a group with too many writes spends less and less time on refills, and one succeeds when there are fewer
/// writes.
/// </para>
/// <para>
/// If another leader is elected while a snapshot travels, it goes on all the same. The new leader keeps the log that the follower needs
/// after that snapshot, and looks now and then whether it still arrives.
/// </para>
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="patience">How long the log is kept for a follower that has its snapshot, but makes no progress.</param>
/// <param name="finishes">See <see cref="ReplicaPumpOptions.FinishSnapshots"/>.</param>
internal sealed class Refills(TimeProvider time, TimeSpan patience, bool finishes = false)
{
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ReplicaId, Refill> all = [];
    private Term term;

    public bool IsEmpty => all.Count == 0;

    /// <summary>The log after this index is kept for the followers. Null: none needs it.</summary>
    public LogIndex? KeptAfter => all.Values.Min(static refill => refill.Holds);

    /// <summary>Like <see cref="KeptAfter"/>, for one follower.</summary>
    public LogIndex? KeptAfterFor(ReplicaId to) => all.GetValueOrDefault(to)?.Holds;

    /// <summary>The node has asked for a snapshot for the follower.</summary>
    public void Want(ReplicaId to)
    {
        if (!all.TryGetValue(to, out var refill))
        {
            all.Add(to, refill = new());
        }

        if (!(finishes && refill.Request?.Term < term))
        {
            refill.Stop();
        }

        refill.IsAwaited = true;
    }

    /// <summary>False if the follower must take this leader's snapshot, although it still gets another one.</summary>
    public bool MayWait(ReplicaId to) => finishes && !(all.TryGetValue(to, out var refill) && refill.MustNotWait);

    /// <summary>The follower still gets a snapshot from an earlier leader.</summary>
    /// <param name="request">The snapshot that it has not taken.</param>
    /// <param name="awaited">The last index of the other one.</param>
    /// <param name="hasLog">True if this leader has the log after that. Otherwise the other one would be in vain.</param>
    public void Wait(SnapshotRequest request, LogIndex awaited, bool hasLog)
    {
        if (all.TryGetValue(request.To, out var refill) && refill.Request == request)
        {
            (refill.Request, refill.Cancel, refill.MustNotWait) = (null, null, !hasLog);
            (refill.Holds, refill.IsWaiting) = (hasLog ? awaited : null, hasLog);
            refill.GotOnAt = time.GetTimestamp();
            refill.NotBefore = hasLog ? time.GetTimestamp() + (long)(LookAgain.TotalSeconds * time.TimestampFrequency) : 0;
        }
    }

    /// <summary>The followers whose snapshots may begin now, if the budget allows it.</summary>
    public ReplicaId[] Due()
    {
        var now = time.GetTimestamp();
        return [.. all.Keys.Where(to => all[to] is { IsAwaited: true, Request: null } refill
            && (refill.Holds is null || refill.IsWaiting) && now >= refill.NotBefore)];
    }

    /// <summary>A snapshot begins to travel.</summary>
    /// <param name="request">The snapshot.</param>
    /// <param name="stop">Ends the snapshot if it is in vain.</param>
    public void Begin(SnapshotRequest request, Action stop)
    {
        var refill = all[request.To];

        // While it is not known whether the follower still waits for an earlier one, that counts too.
        (refill.Request, refill.Holds) = (request, refill.IsWaiting ? refill.Holds : request.Snapshot.LastIncluded.Index);
        (refill.BegunAt, refill.Cancel) = (time.GetTimestamp(), stop);
    }

    /// <summary>The follower takes this snapshot, and no other one.</summary>
    public void Taken(SnapshotRequest request)
    {
        if (all.TryGetValue(request.To, out var refill) && refill.Request == request)
        {
            (refill.Holds, refill.IsWaiting, refill.MustNotWait) = (request.Snapshot.LastIncluded.Index, false, false);
        }
    }

    /// <summary>A snapshot was sent, or has failed. False if it was given up before, so that the result does not matter.</summary>
    public bool TryEnd(SnapshotRequest request, bool delivered)
    {
        if (!all.TryGetValue(request.To, out var refill) || refill.Request != request)
        {
            return false;
        }

        (refill.Request, refill.Cancel, refill.GotOnAt) = (null, null, time.GetTimestamp());
        if (!delivered)
        {
            all.Remove(request.To);
        }

        return true;
    }

    /// <summary>
    /// Checks the progress of all followers. Ends the refill of those that have caught up, have left the group, or make no progress.
    /// </summary>
    public void Follow(RaftNode node)
    {
        foreach (var (to, refill) in all)
        {
            if (finishes && refill.Request is { } sent && (node.Role != RaftRole.Leader || sent.Term < node.Term))
            {
                // It began before another leader was elected, and goes on.
                continue;
            }

            var standing = node.Term == term ? node.FindLagging(to) : null;
            refill.IsAwaited = standing is { AwaitsSnapshot: true };
            if (refill.Holds < standing?.Match)
            {
                (refill.Holds, refill.GotOnAt) = (standing?.Match, time.GetTimestamp());
            }

            // One that still waits for a snapshot cannot make progress.
            if (standing is null
                || (refill is { Request: null, Holds: not null, IsAwaited: false } && time.GetElapsedTime(refill.GotOnAt) > patience))
            {
                refill.Stop();
                all.Remove(to);
            }
        }

        term = node.Term;
    }

    /// <summary>The log is compacted up to the index. Followers that needed an earlier part of it begin again after a pause.</summary>
    public (ReplicaId To, TimeSpan Pause)[] Overtake(LogIndex compactedTo)
    {
        var overtaken = all.Where(refill => refill.Value.Holds < compactedTo).ToArray();
        return [.. overtaken.Select(refill => (refill.Key, PutOff(refill.Value)))];
    }

    private TimeSpan PutOff(Refill refill)
    {
        var took = time.GetElapsedTime(refill.BegunAt);
        refill.Pause = TimeSpan.FromTicks(Math.Clamp(Math.Max(took.Ticks, 2 * refill.Pause.Ticks), MinPause.Ticks, MaxPause.Ticks));
        refill.NotBefore = time.GetTimestamp() + (long)(refill.Pause.TotalSeconds * time.TimestampFrequency);
        refill.Stop();
        return refill.Pause;
    }

    private sealed class Refill
    {
        /// <summary>True if the node waits until a snapshot has reached the follower.</summary>
        public bool IsAwaited { get; set; }

        /// <summary>The snapshot that is being sent. Null if there is none.</summary>
        public SnapshotRequest? Request { get; set; }

        /// <summary>Ends its stream.</summary>
        public Action? Cancel { get; set; }

        /// <summary>Up to here the follower has the log, or will have it after the snapshot. Null if no snapshot has begun.</summary>
        public LogIndex? Holds { get; set; }

        public long BegunAt { get; set; }

        public long GotOnAt { get; set; }

        public long NotBefore { get; set; }

        public TimeSpan Pause { get; set; }

        /// <summary>True while the follower gets the snapshot of an earlier leader.</summary>
        public bool IsWaiting { get; set; }

        /// <summary>True if this leader lacks the log after that snapshot.</summary>
        public bool MustNotWait { get; set; }

        public void Stop()
        {
            Cancel?.Invoke();
            (Request, Cancel, Holds, IsWaiting) = (null, null, null, false);
        }
    }
}
