namespace MultiDc.Server.Pump;

/// <summary>What the node was doing after the pump's last round. Any thread may read it; only the pump's own turns publish it.</summary>
internal sealed class PublishedStatus
{
    private readonly ReplicaPumpSetup setup;
    private readonly RaftNode node;
    private volatile PumpStatus current;
    private volatile bool isClosed;
    private Action? whenChanged;
    private ReplicaPlace? lastLeader;
    private (long Note, LogIndex Entry)? uncommittedElection;
    private TaskCompletionSource leadershipChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource lostLeadership = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public PublishedStatus(ReplicaPumpSetup setup, RaftNode node)
    {
        (this.setup, this.node) = (setup, node);
        current = Read();
    }

    public PumpStatus Current => current;

    /// <summary>True if the pump has ended. The status is then its last one.</summary>
    public bool IsClosed => isClosed;

    /// <summary>
    /// Calls once, at the next change, on the pump's thread. Read the status after this, and no change is missed. The next call replaces
    /// this one.
    /// </summary>
    public void WhenChanged(Action call) => Interlocked.Exchange(ref whenChanged, call);

    /// <summary>Ends when another replica leads, or the pump ends.</summary>
    public Task LostLeadership => lostLeadership.Task;

    /// <summary>Ends when the role or the leader changes next, when a handover begins or ends, or when the pump ends.</summary>
    public Task LeadershipChanged => Volatile.Read(ref leadershipChanged).Task;

    public void Publish()
    {
        var before = current;
        if (IsCurrent(before))
        {
            return;
        }

        var now = Read();
        current = now;
        TellChanged();
        if (now.Role != before.Role || now.HeardLeader != before.HeardLeader || now.IsHandingOver != before.IsHandingOver)
        {
            TellLeadershipChanged();
        }

        if (now.Role == RaftRole.Leader && (before.Role != RaftRole.Leader || before.Term != now.Term))
        {
            setup.Metrics.LeadershipsWon.Add(1);
            lostLeadership = lostLeadership.Task.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : lostLeadership;
            PumpLog.Leading(setup.Logger, setup.Sender.Address, now.Term);
            uncommittedElection = setup.Journal is { } journal
                ? (journal.NoteElection(setup.Sender.Address.Shard, lastLeader?.Datacenter.Value), now.Last) : null;
        }
        else if (now.Role != RaftRole.Leader && before.Role == RaftRole.Leader)
        {
            PumpLog.NotLeading(setup.Logger, setup.Sender.Address, now.Term, now.Leader);
        }

        lastLeader = now.Leader ?? lastLeader;
        if (uncommittedElection is { } election && now.Role == RaftRole.Leader && now.Commit >= election.Entry)
        {
            uncommittedElection = null;
            setup.Journal!.NoteFirstCommit(election.Note);
        }

        if (now.Role != RaftRole.Leader && now.Leader is not null)
        {
            lostLeadership.TrySetResult();
        }
    }

    public void TellChanged() => Interlocked.Exchange(ref whenChanged, null)?.Invoke();

    public void Close()
    {
        isClosed = true;
        lostLeadership.TrySetResult();
        TellLeadershipChanged();
    }

    private void TellLeadershipChanged() =>
        Interlocked.Exchange(ref leadershipChanged, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private ReplicaPlace? Leader => setup.Members.PlaceOf(node.Leader);

    private PumpStatus Read() => new(
        node.Role, node.Term, Leader, node.Commit, setup.Storage.State.Applied, node.LastEntry, setup.Storage.Epoch,
        node.Configuration, node.IsConfigurationCommitted, node.IsQuiesced, node.UneventfulAnswers, node.IsLeaderSilent,
        node.IsHandingOver);

    // Most rounds change nothing.
    private bool IsCurrent(PumpStatus published) =>
        published.LastEntry == node.LastEntry && published.Commit == node.Commit && published.Applied == setup.Storage.State.Applied
        && published.Role == node.Role && published.Term == node.Term && published.IsQuiesced == node.IsQuiesced
        && published.IsConfigurationCommitted == node.IsConfigurationCommitted && published.Uneventful == node.UneventfulAnswers
        && published.Epoch == setup.Storage.Epoch && ReferenceEquals(published.Configuration, node.Configuration)
        && published.IsLeaderSilent == node.IsLeaderSilent && published.IsHandingOver == node.IsHandingOver && published.Leader == Leader;
}
