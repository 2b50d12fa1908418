namespace MultiDc.Raft;

/// <summary>
/// An idle group falls silent, so that it costs neither ticks nor messages. When nothing has happened for a while, the leader asks all
/// members to stop their timers, instead of sending heartbeats. A follower that holds and has applied as much as the leader agrees, and
/// is quiesced. The leader is quiesced when all have agreed. <see cref="Tick"/> then does nothing, and any other input wakes:
/// <list type="bullet">
/// <item>A woken leader sends heartbeats at once, which wakes the others. It begins to count anew whom it hears (check-quorum, §6.2). It
/// has no lease until a quorum has answered. Reads ask a quorum in any case (§6.4).</item>
/// <item>A woken follower starts its election timer anew. Its promise to the leader (§4.2.3) stood still with its ticks, so it lasts
/// longer, never shorter. If a request woke it, it wakes the other members too, so that all find out together whether the leader is still
/// there.</item>
/// </list>
/// Lost and late messages do no harm:
/// <list type="bullet">
/// <item>If an answer is missing, the leader sends heartbeats again, which wake those that had agreed.</item>
/// <item>A follower that wakes alone, or was restarted, asks for pre-votes in the end. That wakes the others and its leader, and changes
/// no term.</item>
/// <item>A late request quiesces a follower until the next heartbeat.</item>
/// </list>
/// While a member is away, the group does not fall silent.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>Whether this replica waits for an input and needs no ticks.</summary>
    public bool IsQuiesced { get; private set; }

    /// <summary>
    /// Something is wanted of this replica. If it was quiesced it takes part again, and so do the other members. Proposals, reads and
    /// changes of the membership wake by themselves, also when they are refused.
    /// </summary>
    public void Wake()
    {
        leadership?.Quiescing.NoteUse();
        WakeForRead();
    }

    /// <summary>See <see cref="RaftNodeOptions.ReadsWakeBriefly"/>.</summary>
    private void WakeForRead()
    {
        leadership?.Quiescing.StartAnew();
        if (IsQuiesced)
        {
            LeaveQuiescence();
            if (Role != RaftRole.Leader)
            {
                SendToOtherMembers(to => new WakeRequest(Id, to, Term));
            }
        }
    }

    /// <summary>Called when the rest of a leader's tick is done. A heartbeat that is due now may become a request to quiesce.</summary>
    private void TickQuiescence(Leadership leading)
    {
        var quiescing = leading.Quiescing;
        quiescing.Tick(IsIdle(leading));
        if (options.ReadsWakeBriefly)
        {
            quiescing.DisregardReads(options.QuiesceAfterTicks - options.ElectionTimeoutTicks);
        }

        if (options.QuiesceAfterTicks == 0 || quiescing.IdleTicks < options.QuiesceAfterTicks)
        {
            quiescing.StopAsking();
        }
        else if (leading.Heartbeat.IsDue && quiescing.IdleTicks < options.QuiesceAfterTicks + (options.ElectionTimeoutTicks / 2))
        {
            AskToQuiesce(leading);
        }
        else if (leading.Heartbeat.IsDue)
        {
            // Those that have agreed are quiesced, and the others have heard nothing for half their timeouts. A heartbeat wakes all.
            Hit(RaftProbe.QuiescenceGivenUp);
            quiescing.NoteUse();
            quiescing.StartAnew();
        }
    }

    private void AskToQuiesce(Leadership leading)
    {
        if (leading.Quiescing.Round == 0)
        {
            leading.Quiescing.Ask(++leading.Round, leading.Followers.ById.Keys);
        }

        leading.Heartbeat.Restart();
        foreach (var to in leading.Quiescing.Unanswered)
        {
            Send(new QuiesceRequest(Id, to, Term, log.Last, leading.Quiescing.Round));
        }

        QuiesceWhenAllHaveAgreed(leading);
    }

    private void TakeQuiesceResponse(Leadership leading, QuiesceResponse response)
    {
        if (leading.Quiescing.Answered(response.From, response.Round))
        {
            QuiesceWhenAllHaveAgreed(leading);
        }
    }

    private void QuiesceWhenAllHaveAgreed(Leadership leading)
    {
        if (leading.Quiescing.Unanswered.Count == 0 && IsIdle(leading))
        {
            Hit(RaftProbe.LeaderQuiesced);
            IsQuiesced = true;
        }
    }

    /// <summary>Nothing is under way, and every member has all there is.</summary>
    private bool IsIdle(Leadership leading) =>
        Applied == log.Last.Index
        && IsTermCommitted
        && leading.Reads.Count == 0
        && !leading.Transfer.IsUnderWay
        && !Configuration.IsJoint
        && leading.Followers.HaveWholeLog();

    private void AnswerQuiesce(QuiesceRequest request)
    {
        var isIdle = options.QuiesceAfterTicks > 0
            && noVoteTicksLeft == 0
            && !Leader.IsNone
            && followerReads is not { Count: > 0 }
            && request.Last == log.Last
            && Applied == log.Last.Index
            && snapshotToInstall is null;
        if (isIdle)
        {
            if (!IsQuiesced)
            {
                Hit(RaftProbe.FollowerQuiesced);
            }

            IsQuiesced = true;
            Send(new QuiesceResponse(Id, request.From, Term, request.Round));
        }
        else
        {
            Hit(RaftProbe.QuiesceRequestNotFollowed);
            if (IsQuiesced)
            {
                LeaveQuiescence();
            }
        }
    }

    /// <summary>
    /// Whether a quiesced replica stays so when this message arrives. These are the messages by which the group agrees to fall silent.
    /// </summary>
    private bool KeepsQuiesced(RaftMessage message) =>
        message is QuiesceRequest
        || (message is QuiesceResponse response && response.Term == Term && response.Round == leadership?.Quiescing.Round);

    private void LeaveQuiescence()
    {
        Hit(RaftProbe.Woken);
        IsQuiesced = false;
        if (leadership is not { } leading)
        {
            ResetElectionTimer();
            return;
        }

        leading.Quiescing.StartAnew();
        leading.Heartbeat.MakeDue();
        foreach (var (_, follower) in leading.Followers)
        {
            follower.AwaitAnswer();
        }
    }

    private void SendToOtherMembers(Func<ReplicaId, RaftMessage> message)
    {
        foreach (var member in Configuration.Members)
        {
            if (member != Id)
            {
                Send(message(member));
            }
        }
    }
}
