using System.Collections.Immutable;
using System.ComponentModel;

namespace MultiDc.Raft;

/// <summary>The leader's log becomes everyone's log (§3.5), and what a majority holds is committed (§3.6).</summary>
internal sealed partial class RaftNode
{
    /// <summary>Appends a command to the log if this replica leads.</summary>
    public ProposalResult Propose(ReadOnlyMemory<byte> payload)
    {
        Wake();
        if (leadership is not { } leading)
        {
            return new ProposalResult(ProposalRefusal.NotLeader, EntryId.Zero);
        }

        if (leading.Transfer.IsUnderWay)
        {
            Hit(RaftProbe.ProposalDuringTransfer);
            return new ProposalResult(ProposalRefusal.TransferInProgress, EntryId.Zero);
        }

        var entry = new LogEntry(new EntryId(Term, log.Last.Index.Next()), EntryKind.Command, payload);
        if (leading.UncommittedBytes > 0 && leading.UncommittedBytes + entry.SizeBytes > options.MaxUncommittedBytes)
        {
            Hit(RaftProbe.UncommittedFull);
            return new ProposalResult(ProposalRefusal.Overloaded, EntryId.Zero);
        }

        AppendAsLeader(leading, entry);
        return new ProposalResult(ProposalRefusal.None, entry.Id);
    }

    /// <summary>Tells the leader that messages to a follower are being lost, so that it stops pipelining to it until it answers.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReportUnreachable(ReplicaId to)
    {
        if (!IsQuiesced)
        {
            leadership?.Followers.Find(to)?.Unreachable();
        }
    }

    /// <summary>
    /// Tells the leader whether appends to a follower wait in a queue that heartbeats bypass. While they do, they do not replace
    /// heartbeats, and an answered heartbeat does not mean that they were lost.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReportQueued(ReplicaId to, bool hasQueued) => leadership?.Followers.Find(to)?.HasQueued = hasQueued;

    /// <summary>
    /// Tells each follower the present commit index as soon as it has the entries: with the next append, or with an additional heartbeat.
    /// Use it for entries that followers should apply at nearly the same time as the leader. With
    /// <see cref="RaftNodeOptions.TellCommitAtOnce"/> the leader always does that.
    /// </summary>
    public void TellCommit()
    {
        if (leadership is { } leading)
        {
            leading.CommitToTell = Commit;
        }
    }

    /// <summary>
    /// With <see cref="RaftNodeOptions.AppendToQuickestFirst"/>: the followers that vote, in the order in which they have accepted the last
    /// entries that went to all. Each such race is told once, when all have answered. Otherwise the result is empty.
    /// </summary>
    public ImmutableArray<ReplicaId> TakeFollowersByQuickness() => leadership?.HeldBack.TakeRace() ?? [];

    /// <summary>
    /// Treats the followers as if they had answered in this order, so that the groups of a host can choose the same ones. It has no effect
    /// while one of them has not answered. So a follower that fails in this group is replaced as quickly as without it.
    /// </summary>
    public void PreferFollowers(ReadOnlySpan<ReplicaId> order) => leadership?.HeldBack.Prefer(order);

    private void AppendAsLeader(Leadership leading, LogEntry entry)
    {
        log.Append(entry);
        leading.UncommittedBytes += entry.SizeBytes;
        leading.HeldBack.Appended(entry);
    }

    private void SendAppends(Leadership leading, ReplicaId to, Progress follower)
    {
        var upTo = leading.Followers.LastEntryFor(to);
        while (!follower.IsPaused && (follower.State == ProgressState.Probe || follower.Next <= upTo))
        {
            var previous = new LogIndex(follower.Next.Value - 1);
            if (IsInBacklog(to, previous))
            {
                // The host reads the entries. That may take long, so commits do not wait for this follower.
                follower.LeaveOut();
                return;
            }

            if (log.TermAt(previous) is not { } previousTerm)
            {
                AskForSnapshot(leading, to, follower);
                return;
            }

            var entries = EntriesFor(to, log.Slice(follower.Next, upTo, options.MaxAppendBytes));
            var last = entries is [.., var end] ? end.Index : previous;
            Send(new AppendRequest(Id, to, Term, new EntryId(previousTerm, previous), entries, Commit));
            follower.Sent(last, SizeBytesOf(entries));
            follower.TellCommit(Min(Commit, last));
        }
    }

    private static long SizeBytesOf(ImmutableArray<LogEntry> entries)
    {
        var bytes = 0L;
        foreach (var entry in entries)
        {
            bytes += entry.SizeBytes;
        }

        return bytes;
    }

    private void AnswerAppend(AppendRequest request)
    {
        var previous = request.Previous;
        var last = new LogIndex(previous.Index.Value + (ulong)request.Entries.Length);
        if (previous.Index >= log.CompactedTo.Index && !log.Contains(previous))
        {
            Invariant.Require(previous.Index > Commit, "a leader holds all that is committed (§3.6.3)");
            var agreesAtMost = log.LastWithTermAtMost(previous.Index, previous.Term);
            var hint = new EntryId(log.TermAt(agreesAtMost) ?? Term.Zero, agreesAtMost);
            Hit(RaftProbe.AppendRejected);
            Send(new AppendRejected(Id, request.From, Term, previous.Index, hint));
            return;
        }

        ProbeAppend(request, last);
        foreach (var entry in request.Entries)
        {
            // What was compacted is committed, and agrees.
            if (entry.Index <= log.CompactedTo.Index || log.Contains(entry.Id))
            {
                continue;
            }

            Invariant.Require(entry.Index > Commit, "committed entries are never replaced (§3.6.3)");
            Invariant.Require(entry.Term <= Term, "an entry is not newer than the leader that sends it");
            if (entry.Index <= log.Last.Index)
            {
                // Only a real conflict truncates: a late request must not undo a newer one that was acknowledged (§3.5).
                Hit(RaftProbe.ConflictingSuffixTruncated);
                Truncate(entry.Index);
            }

            log.Append(entry);
        }

        // Only the entries up to the last one of this request are known to agree with the leader's.
        CommitTo(Min(request.Commit, last));
        Send(new AppendAccepted(Id, request.From, Term, Max(last, Commit)));
    }

    private void Truncate(LogIndex from)
    {
        if (log.ConfigurationIndex >= from)
        {
            Hit(RaftProbe.ConfigurationRolledBack);
        }

        log.TruncateFrom(from);
    }

    private void ProbeAppend(AppendRequest request, LogIndex last)
    {
        if (request.Previous.Index < log.CompactedTo.Index)
        {
            Hit(RaftProbe.AppendBeforeCompaction);
        }

        if (last < log.Last.Index && (request.Entries is not [.., var end] || log.Contains(end.Id)))
        {
            Hit(RaftProbe.StaleAppendKeptSuffix);
        }

        if (request.Commit > last)
        {
            Hit(RaftProbe.CommitBeyondAppendWithheld);
        }
    }

    private void TakeAccepted(Leadership leading, Progress follower, AppendAccepted response)
    {
        Invariant.Require(response.Match <= log.Last.Index, "no follower holds more of this leader's log than the leader");
        if (follower.Accepted(response.Match, LogStart))
        {
            leading.HeldBack.Accepted(response.From, response.Match);
            AdvanceCommit();
        }
    }

    private void TakeRejected(Progress follower, AppendRejected response) =>
        follower.Rejected(response.RejectedPrevious, AgreesAtMost(response));

    /// <summary>
    /// An entry of the leader's own term on a majority is committed, and with it all before it. Entries of earlier terms are never
    /// committed by counting (§3.6.2, figure 3.7).
    /// <para>
    /// An entry that a majority has on disk is not committed before the leader has it on disk too. The leader could not apply it earlier,
    /// so reads and the limit on uncommitted bytes would wait anyway. And if a leader says that an entry is committed, others may rely on
    /// the leader's own copy.
    /// </para>
    /// </summary>
    private void AdvanceCommit()
    {
        if (leadership is not { } leading)
        {
            return;
        }

        var held = Min(leading.Followers.HeldByQuorum(), log.Durable);
        if (held <= Commit)
        {
            return;
        }

        if (log.TermAt(held) != Term)
        {
            Hit(RaftProbe.OldTermNotCommittedByCounting);
            return;
        }

        leading.UncommittedBytes -= log.BytesBetween(Commit, held);
        CommitTo(held);
        ConfirmReads(leading);
        FollowCommittedConfiguration(leading);
    }

    private void CommitTo(LogIndex index)
    {
        Invariant.Require(index <= log.Last.Index, "only what is in the log is committed");
        Commit = Max(Commit, index);
    }

    /// <summary>Whether an entry of this term is committed. Only then does a leader know all that is committed (§6.4).</summary>
    private bool IsTermCommitted => log.TermAt(Commit) == Term;
}
