namespace MultiDc.Raft;

/// <summary>
/// Linearizable reads without the log (§6.4). A read needs proof that this leader was still the leader after the read had come: a
/// majority must answer a round of heartbeats that began later. Whenever heartbeats are sent to all, that is a new round.
/// <para>
/// With the option <see cref="RaftNodeOptions.AskQuickestForReads"/>, a round between two heartbeats asks only as many followers as must
/// answer. These are the ones that answered the last heartbeat to all first. If one of them fails, the reads wait for the next heartbeat to
/// all.
/// </para>
/// </summary>
internal sealed partial class RaftNode
{
    private readonly List<ReadState> readStates = [];
    private readonly List<ReadRequestId> readsLost = [];

    /// <summary>
    /// Asks for a linearizable read (§6.4). The id comes back in <see cref="Ready.ReadStates"/> after a quorum has confirmed the leadership
    /// in a round that began after this call, or in <see cref="Ready.ReadsLost"/>. All reads that wait share rounds.
    /// </summary>
    public ProposalRefusal ReadIndex(ReadRequestId id)
    {
        WakeForRead();
        if (leadership is not { } leading)
        {
            return ProposalRefusal.NotLeader;
        }

        if (!IsTermCommitted)
        {
            Hit(RaftProbe.ReadHeld);
            return ProposalRefusal.TermNotCommitted;
        }

        if (leading.Reads.Count >= options.MaxPendingReads)
        {
            Hit(RaftProbe.ReadsFull);
            return ProposalRefusal.Overloaded;
        }

        leading.Reads.Add(id);
        return ProposalRefusal.None;
    }

    private void OpenRound(Leadership leading)
    {
        leading.Round++;
        if (leading.Heartbeat.IsDue || !TryAskQuickest(leading))
        {
            AskAll(leading);
        }

        leading.Reads.BeginRound(leading.Round, ReadIndexOf(leading));
        ConfirmReads(leading);
    }

    private void AskAll(Leadership leading)
    {
        // Entries that are held back wait for the next heartbeat, and reads must not put that off.
        if (leading.Heartbeat.IsDue || !options.AppendToQuickestFirst)
        {
            leading.Heartbeat.Restart();
        }

        // A new race for the first answers begins only when the last one is decided. Under constant load it would never be.
        if (leading.QuickestToAnswer.Answers >= Configuration.Voters.Length / 2)
        {
            leading.QuickestToAnswer.AskAll(leading.Round);
        }

        foreach (var (to, follower) in leading.Followers)
        {
            Ask(leading, to, follower);
        }
    }

    /// <summary>
    /// Finds as many followers as make a majority with this leader. Returns false if all must be asked. That is always so with leases,
    /// which rest on rounds to all.
    /// </summary>
    private bool TryFindQuickest(Leadership leading, out ReadOnlySpan<ReplicaId> quickest)
    {
        quickest = [];
        if (!options.AskQuickestForReads || leading.Lease is not null || Configuration.IsJoint || !Configuration.IsVoter(Id))
        {
            return false;
        }

        var needed = Configuration.Voters.Length / 2;
        quickest = leading.QuickestToAnswer.First(needed, leading.Followers.IsNoVoter);
        return quickest.Length == needed;
    }

    private bool TryAskQuickest(Leadership leading)
    {
        if (!TryFindQuickest(leading, out var quickest))
        {
            return false;
        }

        foreach (var follower in quickest)
        {
            Ask(leading, follower, leading.Followers[follower]);
        }

        return true;
    }

    private void Ask(Leadership leading, ReplicaId to, Progress follower)
    {
        SendHeartbeat(leading, to, follower);
        follower.HeartbeatSent(leading.Round);
        leading.Lease?.HeartbeatSent(to, leading.Round, observedTime);
    }

    private void SendHeartbeat(Leadership leading, ReplicaId to, Progress follower)
    {
        var commit = Min(Commit, follower.Match);
        follower.TellCommit(commit);
        Send(new HeartbeatRequest(Id, to, Term, commit, leading.Round));
    }

    private void AnswerHeartbeat(HeartbeatRequest request)
    {
        Invariant.Require(request.Commit <= log.Last.Index, "a leader never counts on entries that its follower lost");
        CommitTo(request.Commit);
        Send(new HeartbeatResponse(Id, request.From, Term, request.Round, Promise()));
    }

    private void TakeHeartbeatResponse(Leadership leading, Progress follower, HeartbeatResponse response)
    {
        Invariant.Require(response.Round <= leading.Round, "no round is answered before it is opened");
        follower.HeartbeatAnswered(response.Round);
        leading.QuickestToAnswer.Answered(response.From, response.Round);
        if (leading.Lease is { } lease && !lease.HeartbeatAnswered(response, observedTime))
        {
            Hit(RaftProbe.ClocksDisagreed);
        }

        ConfirmReads(leading);
    }

    private void ConfirmReads(Leadership leading)
    {
        if (leading.Reads.FirstRound is not null)
        {
            leading.Reads.Confirm(leading.Followers.RoundConfirmedByQuorum(leading.Round), Commit, readStates);
        }
    }
}
