namespace MultiDc.Raft;

/// <summary>A leadership (§3.4): how it begins, what happens at each tick and before each <see cref="Ready"/>, and how it ends.</summary>
internal sealed partial class RaftNode
{
    // Null while this replica does not lead. Only a leader's methods take it as an argument.
    private Leadership? leadership;

    private void BecomeLeader()
    {
        // Entries of earlier terms are committed through this one (§3.6.2), and reads wait for it (§6.4).
        log.Append(new LogEntry(new EntryId(Term, log.Last.Index.Next()), EntryKind.NoOp, default));
        leadership = new Leadership(log, options, Commit);
        Role = RaftRole.Leader;
        Leader = Id;
        termOfLastLeader = Term;
        ForgetVotes();
        ReportGone(missedLeader.Id);
    }

    private void EndLeadership()
    {
        leadership?.Reads.Lose(readsLost);
        leadership = null;
        snapshotsToSend.Clear();
    }

    private void TickLeader(Leadership leading)
    {
        leading.Followers.Tick(Configuration.Witnesses.IsEmpty ? 1 : WitnessDelayTimeouts);
        if (!leading.Followers.IsQuorumPresent())
        {
            // Check-quorum (§6.2): another leader may have been elected, and clients here would wait for ever.
            Hit(RaftProbe.CheckQuorumSteppedDown);
            BecomeFollower(Term, ReplicaId.None);
            return;
        }

        if (leading.Transfer.Tick())
        {
            // The target may be away. If it campaigns later, that election is as safe as any.
            Hit(RaftProbe.TransferGivenUp);
        }

        if (!Configuration.Witnesses.IsEmpty)
        {
            // A full voter that has just been silent for too long is no longer waited for, so more may be committed.
            AdvanceCommit();
            if (leadership is null)
            {
                return;
            }
        }

        leading.Heartbeat.Tick();
        TickQuiescence(leading);
    }

    /// <summary>Called once for each Ready, so that proposals and reads that came together travel together.</summary>
    private void SendAsLeader()
    {
        if (leadership is not { } leading)
        {
            return;
        }

        // A transfer needs a follower that holds the whole log, so nothing is held back then.
        var holdsBack = !leading.Transfer.IsUnderWay && leading.HeldBack.Decide(leading.Heartbeat.IsDue, leading.CommitToTell);
        if (!holdsBack && AppendsServeAsHeartbeat(leading))
        {
            leading.Heartbeat.Restart();
        }

        if (leading.Heartbeat.IsDue || leading.Reads.NeedRound)
        {
            OpenRound(leading);
        }

        foreach (var (to, follower) in leading.Followers)
        {
            if (!holdsBack || !leading.HeldBack.Includes(to, follower))
            {
                SendAppends(leading, to, follower);
            }
            else if (follower.Next <= log.Last.Index)
            {
                Hit(RaftProbe.AppendHeldBack);
            }

            SendOffer(leading, to, follower);
            if (IsToldOfCommit(leading, follower))
            {
                SendHeartbeat(leading, to, follower);
            }
        }
    }

    /// <summary>
    /// Heartbeats are for idle periods (§3.4). An append tells a follower as well that its leader lives, and its answer tells the leader
    /// that the follower does. But heartbeats are needed in these cases:
    /// <list type="bullet">
    /// <item>Leases rest on rounds of heartbeats.</item>
    /// <item>Reads wait for a round, whose answers may be lost.</item>
    /// <item>A follower is sent no append now. Its answers may be missing, or it waits for a snapshot.</item>
    /// <item>A follower's appends wait in a queue of the host.</item>
    /// </list>
    /// </summary>
    private bool AppendsServeAsHeartbeat(Leadership leading)
    {
        if (leading.Lease is not null || leading.Reads.Count > 0 || leading.Followers.Count == 0)
        {
            return false;
        }

        foreach (var (to, follower) in leading.Followers)
        {
            var isSentAppend = follower is { State: ProgressState.Replicate, IsPaused: false, HasQueued: false }
                && follower.Next > log.CompactedTo.Index
                && follower.Next <= leading.Followers.LastEntryFor(to);
            if (!isSentAppend)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Whether a follower is told of a commit by a heartbeat of its own. Followers serve reads too, which should not wait for the next
    /// heartbeat to all.
    /// </summary>
    private bool IsToldOfCommit(Leadership leading, Progress follower) =>
        (options.TellCommitAtOnce || follower.CommitTold < leading.CommitToTell)
        && follower.State == ProgressState.Replicate
        && follower.CommitTold < Min(Commit, follower.Match);

    /// <summary>An answer to one of the leader's requests.</summary>
    private void StepLeader(RaftMessage message)
    {
        if (leadership is not { } leading || leading.Followers.Find(message.From) is not { } follower)
        {
            return;
        }

        if (message is HeartbeatResponse { Round: 0 })
        {
            Hit(RaftProbe.RoundZeroIgnored);
            return;
        }

        follower.Heard();
        switch (message)
        {
            case AppendAccepted response:
                TakeAccepted(leading, follower, response);
                break;
            case AppendRejected response:
                TakeRejected(follower, response);
                break;
            case HeartbeatResponse response:
                TakeHeartbeatResponse(leading, follower, response);
                break;
            case QuiesceResponse response:
                TakeQuiesceResponse(leading, response);
                break;
        }

        follower.CatchUp(log.Last.Index);
        if (leadership is not null)
        {
            // It may have ended: what was accepted may have committed a configuration without this leader.
            HandOverWhenCaughtUp(leading);
        }
    }
}
