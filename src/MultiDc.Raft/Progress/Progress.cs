namespace MultiDc.Raft;

/// <summary>How a leader sends to a follower.</summary>
internal enum ProgressState
{
    /// <summary>It is not known where the logs agree: one append at a time, until one is accepted.</summary>
    Probe,

    /// <summary>The logs are known to agree: appends are sent ahead of their answers.</summary>
    Replicate,

    /// <summary>The follower's next entry was compacted away: the host streams a snapshot and no append is sent.</summary>
    Snapshot,
}

/// <summary>
/// A follower as its leader sees it (§3.5 nextIndex, matchIndex; §10.2.1 pipelining). This holds whatever is lost, doubled or late:
/// <code>
/// Match &lt; Next;  Match never falls;  what is in flight lies in (Match, Next)
/// </code>
/// </summary>
/// <param name="next">The first entry that it is sent.</param>
/// <param name="options">The options of the leader.</param>
/// <param name="agrees">True if the logs probably agree up to there, so that the leader need not find out first.</param>
internal sealed class Progress(LogIndex next, RaftNodeOptions options, bool agrees = false)
{
    private readonly LogIndex first = next;
    private readonly InflightAppends inflight = new(options.MaxInflightAppends, options.MaxInflightBytes);
    private bool probeSent;
    private ulong suspectRound;
    private int ticksUnanswered;
    private LogIndex catchUpTo;
    private int catchUpTicks = options.ElectionTimeoutTicks;
    private bool lastRoundWasShort;
    private int lateAnswerTicksLeft;
    private LogIndex backlogSentTo;

    // Accepted since the pipeline began.
    private long acceptedBytes;

    public ProgressState State { get; private set; } = agrees ? ProgressState.Replicate : ProgressState.Probe;

    /// <summary>True if the follower has accepted something. Until then it is only a guess that the logs agree.</summary>
    public bool HasAccepted { get; private set; }

    /// <summary>Up to here the follower is known to hold the leader's log durably.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>The first entry of the next append.</summary>
    public LogIndex Next { get; private set; } = next;

    public int Inflight => inflight.Count;

    /// <summary>The greatest commit index that the follower was told, as far as it has the entries.</summary>
    public LogIndex CommitTold { get; private set; }

    /// <summary>Clients wait at the follower until it has committed this index.</summary>
    public LogIndex Awaited { get; private set; }

    /// <summary>The index of its last <see cref="CommitOffer"/>.</summary>
    public LogIndex Offered { get; set; }

    /// <summary>False while the follower is absent or catching up.</summary>
    public bool IsCurrent => State == ProgressState.Replicate && !IsLeftOut;

    /// <summary>See <see cref="RaftNode.ReportQueued"/>.</summary>
    public bool HasQueued { get; set; }

    public bool AwaitsOffer => Awaited > Offered && Awaited > CommitTold;

    /// <summary>The greatest round of heartbeats the follower has answered.</summary>
    public ulong ConfirmedRound { get; private set; }

    public int TicksSinceHeard { get; private set; }

    /// <summary>True if it has answered since the term began or the group last woke. Until then, it is only presumed present.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>Whether nothing more may be sent before an answer comes.</summary>
    public bool IsPaused => State switch
    {
        ProgressState.Probe => probeSent,
        ProgressState.Replicate => inflight.IsFull,
        _ => true,
    };

    /// <summary>
    /// How much of the backlog may be sent now. A pipeline holds one append, and half as much as it has delivered. So little is sent
    /// in vain if it breaks again and again. A probe needs only the term of an entry.
    /// </summary>
    public long BacklogRoomBytes => IsPaused || inflight.Bytes > acceptedBytes / 2 ? 0
        : State == ProgressState.Probe ? 1
        : Math.Max(options.MaxAppendBytes, Math.Min(acceptedBytes / 2, options.MaxInflightBytes) - inflight.Bytes);

    public long UnansweredBacklogBytes => Match < backlogSentTo ? inflight.Bytes : 0;

    private bool AwaitsAnswer => State switch
    {
        ProgressState.Probe => probeSent,
        ProgressState.Replicate => Match.Next() < Next,
        _ => false,
    };

    /// <summary>
    /// Whether it fell silent, is said to be gone, or needs a snapshot, and has not caught up since. In a group with witnesses, commits
    /// do not wait for it.
    /// </summary>
    public bool IsLeftOut { get; private set; }

    /// <summary>Whether its last round of catching up was short, and the one under way still can be: see <see cref="CatchUp"/>.</summary>
    public bool KeepsUp => lastRoundWasShort && catchUpTicks < options.ElectionTimeoutTicks;

    /// <param name="leaveOutAfterTicks">How long it may be silent until commits no longer wait for it.</param>
    public void Tick(int leaveOutAfterTicks)
    {
        // No more are counted than matter. Otherwise a number could overflow after years, and the follower would seem to be present.
        TicksSinceHeard = Math.Min(TicksSinceHeard + 1, leaveOutAfterTicks);
        catchUpTicks = Math.Min(catchUpTicks + 1, options.ElectionTimeoutTicks);
        lateAnswerTicksLeft = Math.Max(0, lateAnswerTicksLeft - 1);
        ticksUnanswered = AwaitsAnswer ? Math.Min(ticksUnanswered + 1, options.ElectionTimeoutTicks) : 0;
        if (TicksSinceHeard >= leaveOutAfterTicks)
        {
            LeaveOut();
        }
    }

    public void Heard()
    {
        TicksSinceHeard = 0;
        HasAnswered = true;
    }

    /// <summary>The group has woken. The follower gets a whole election timeout to answer, as at the start of a term.</summary>
    public void AwaitAnswer()
    {
        TicksSinceHeard = 0;
        HasAnswered = false;
    }

    /// <summary>
    /// A follower catches up in rounds (§4.2.1). In a round it gets all that was in the leader's log when the round began. It has caught
    /// up if a round took less than an election timeout, or if it holds the whole log.
    /// </summary>
    public void CatchUp(LogIndex last)
    {
        if (Match >= catchUpTo && lateAnswerTicksLeft == 0)
        {
            lastRoundWasShort = Match >= last || catchUpTicks < options.ElectionTimeoutTicks;
            IsLeftOut &= !lastRoundWasShort;
            (catchUpTo, catchUpTicks) = (last, 0);
        }
    }

    public void Await(LogIndex index) => Awaited = Max(Awaited, index);

    public void TellCommit(LogIndex commit) => CommitTold = Max(CommitTold, commit);

    /// <summary>An append left that ends at <paramref name="last"/>, which is right before <see cref="Next"/> when it is empty.</summary>
    public void Sent(LogIndex last, long bytes)
    {
        Invariant.Require(!IsPaused, "nothing is sent to a paused follower");
        if (State == ProgressState.Probe)
        {
            // Next stays: it says which append the answer must be about.
            probeSent = true;
        }
        else if (last >= Next)
        {
            inflight.Add(last, bytes);
            Next = last.Next();
            if (inflight.IsFull)
            {
                Hit(inflight.Count < options.MaxInflightAppends ? RaftProbe.PipelineFullByBytes : RaftProbe.PipelineFull);
            }
        }
    }

    /// <summary>Like <see cref="Sent"/>, for entries of the backlog.</summary>
    public void SentBacklog(LogIndex last, long bytes)
    {
        Sent(last, bytes);
        backlogSentTo = last;
    }

    /// <summary>The follower accepted an append or snapshot up to <paramref name="match"/>. True when that is news about its log.</summary>
    public bool Accepted(LogIndex match, LogIndex compactedTo)
    {
        // Answers may be old or doubled: what was known is never taken back.
        if (match < Match || (match == Match && State != ProgressState.Probe))
        {
            Hit(RaftProbe.StaleAcceptanceIgnored);
            return false;
        }

        var isNews = match > Match;
        (Match, HasAccepted) = (match, true);
        Next = Max(Next, match.Next());
        (suspectRound, ticksUnanswered) = (0, 0);
        var bytesBefore = inflight.Bytes;
        inflight.FreeUpTo(match);
        acceptedBytes += bytesBefore - inflight.Bytes;
        if (State == ProgressState.Probe || (State == ProgressState.Snapshot && match >= compactedTo))
        {
            if (State == ProgressState.Snapshot)
            {
                Hit(RaftProbe.SnapshotOvertaken);
            }

            Become(ProgressState.Replicate, match.Next());
        }

        return isNews;
    }

    /// <summary>The follower lacks the entry before an append. <paramref name="agreesAtMost"/> is where its log may agree.</summary>
    public void Rejected(LogIndex rejectedPrevious, LogIndex agreesAtMost)
    {
        var isStale = State switch
        {
            ProgressState.Probe => rejectedPrevious.Value != Next.Value - 1,
            ProgressState.Replicate => rejectedPrevious <= Match,
            _ => true,
        };
        if (isStale)
        {
            Hit(RaftProbe.StaleRejectionIgnored);
            return;
        }

        // A pipelined append may be rejected because an earlier one was lost or overtaken. Then the entry after the match is the best to
        // go on from.
        var isBroken = State == ProgressState.Replicate && HasAccepted;
        var next = isBroken ? Match.Next() : Min(rejectedPrevious, agreesAtMost.Next());
        Hit(isBroken ? RaftProbe.PipelineBroken
            : next < rejectedPrevious ? RaftProbe.RejectHintUsed
            : RaftProbe.AppendProbedOneBack);
        Become(ProgressState.Probe, Max(Match.Next(), next));
    }

    /// <summary>Nobody waits for it until it has caught up: see <see cref="IsLeftOut"/>.</summary>
    public void LeaveOut()
    {
        if (!IsLeftOut)
        {
            // Its first round begins when it is heard next.
            (IsLeftOut, catchUpTo, catchUpTicks) = (true, LogIndex.Zero, options.ElectionTimeoutTicks);
        }
    }

    /// <summary>
    /// Its process is said to be gone. Answers that it sent before may still arrive. They do not bring it back, or commits would wait an
    /// election timeout for a process that is gone. A follower that lives answers the next heartbeat too.
    /// </summary>
    public void Gone()
    {
        LeaveOut();
        lateAnswerTicksLeft = options.HeartbeatTicks;
    }

    /// <summary>The entry before <see cref="Next"/> is compacted away.</summary>
    public void NeedSnapshot()
    {
        LeaveOut();
        Become(ProgressState.Snapshot, Next);
    }

    /// <summary>
    /// The stream of a snapshot ended. An append right after the compacted part will show what the follower has. After a failure, that
    /// append waits for an answered heartbeat, so that a stream that fails at once does not begin again at once.
    /// </summary>
    public void SnapshotEnded(LogIndex compactedTo, bool delivered)
    {
        if (State == ProgressState.Snapshot)
        {
            Become(ProgressState.Probe, Max(Match, compactedTo).Next());
            probeSent = !delivered;
            if (!delivered)
            {
                Hit(RaftProbe.SnapshotFailed);
            }
        }
    }

    /// <summary>Messages to the follower are being lost.</summary>
    public void Unreachable()
    {
        if (State == ProgressState.Replicate)
        {
            Hit(RaftProbe.UnreachableProbed);
            Become(ProgressState.Probe, Unconfirmed);
        }
    }

    public void HeartbeatSent(ulong round)
    {
        // A follower that catches up has megabytes to write. They should not all be sent again because its disk is slow.
        var patience = UnansweredBacklogBytes > 0 ? options.ElectionTimeoutTicks : options.HeartbeatTicks;
        if (suspectRound == 0 && AwaitsAnswer && ticksUnanswered >= patience)
        {
            suspectRound = round;
        }
    }

    /// <summary>
    /// A heartbeat was answered. If it left a heartbeat interval or more after the follower's last progress, and an append is still
    /// unanswered, the append or its answer was lost. It is then sent again. That is not done earlier, because a heartbeat is answered at
    /// once, and an append only when it is written.
    /// </summary>
    public void HeartbeatAnswered(ulong round)
    {
        ConfirmedRound = Math.Max(ConfirmedRound, round);
        if (HasQueued)
        {
            // The heartbeat has overtaken the appends.
            suspectRound = 0;
        }

        if (suspectRound != 0 && round >= suspectRound && AwaitsAnswer)
        {
            Hit(RaftProbe.LostAppendResent);
            Become(ProgressState.Probe, State == ProgressState.Replicate ? Unconfirmed : Next);
        }
    }

    /// <summary>A probe has confirmed the round. It did not travel with the appends, so it says nothing about them.</summary>
    public void ProbeAnswered(ulong round) => ConfirmedRound = Math.Max(ConfirmedRound, round);

    public override string ToString() =>
        $"{State} match={Match} next={Next}"
        + (State == ProgressState.Replicate ? $" inflight={Inflight}" : "")
        + (IsPaused ? " paused" : "");

    public void Check()
    {
        Invariant.Require(Match < Next, "match < next");
        Invariant.Require(inflight.Ends.All(last => last > Match && last < Next), "what is in flight lies between match and next");
        Invariant.Require(State == ProgressState.Replicate || inflight.Count == 0, "only a pipeline has something in flight");
    }

    // The first entry that the follower is not known to hold, or that it was sent first.
    private LogIndex Unconfirmed => HasAccepted ? Match.Next() : first;

    private void Become(ProgressState state, LogIndex next)
    {
        State = state;
        Next = next;
        probeSent = false;
        (suspectRound, ticksUnanswered) = (0, 0);
        inflight.Clear();
        acceptedBytes = 0;
    }

    private void Hit(RaftProbe probe) => options.Probes?.Hit(probe);

    private static LogIndex Min(LogIndex left, LogIndex right) => left < right ? left : right;

    private static LogIndex Max(LogIndex left, LogIndex right) => left > right ? left : right;
}
