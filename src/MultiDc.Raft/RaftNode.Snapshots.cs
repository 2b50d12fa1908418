namespace MultiDc.Raft;

/// <summary>Log compaction and followers that need what was compacted (§5). The state itself is the host's business.</summary>
internal sealed partial class RaftNode
{
    private readonly List<ReplicaId> snapshotsToSend = [];

    /// <summary>
    /// The metadata of a snapshot of the state machine as it is at <paramref name="applied"/>, which lies between
    /// <see cref="CompactedTo"/> and <see cref="Applied"/>.
    /// </summary>
    public SnapshotMetadata SnapshotAt(LogIndex applied)
    {
        var isKnown = applied >= CompactedTo.Index && applied <= Applied;
        Invariant.Require(isKnown, "a snapshot holds what was applied, and the log knows its term");
        return new SnapshotMetadata(new EntryId(log.TermAt(applied)!.Value, applied), log.ConfigurationAt(applied));
    }

    /// <summary>
    /// Up to here, nobody needs the log any more. It is the least match of the followers that were heard within an election timeout, wait
    /// for no snapshot, and lack at most <paramref name="maxBytes"/>. If there are none, it is the last index.
    /// </summary>
    public LogIndex LeastMatchHeard(long maxBytes)
    {
        var least = log.Last.Index;
        if (leadership is { } leading)
        {
            foreach (var (id, follower) in leading.Followers)
            {
                if (follower.State != ProgressState.Snapshot && !leading.Followers.IsAway(id) && BytesAfter(follower.Match) <= maxBytes)
                {
                    least = Min(least, follower.Match);
                }
            }
        }

        return least;
    }

    /// <summary>Since when the group has its present learners, as an index of the log. Null if it has none.</summary>
    public LogIndex? LearnersSince => Configuration.Learners.IsEmpty ? null : log.ConfigurationIndex;

    /// <summary>How many bytes the log holds after the index.</summary>
    public long BytesAfter(LogIndex index) => log.BytesBetween(Max(index, CompactedTo.Index), log.Last.Index);

    /// <summary>
    /// How far a follower is that needed a snapshot, or fell silent, and has not caught up since. Null if it has, or if this replica does
    /// not lead.
    /// </summary>
    public LaggingFollower? FindLagging(ReplicaId id) =>
        leadership?.Followers.Find(id) is { } follower && (follower.IsLeftOut || follower.State == ProgressState.Snapshot)
            ? new(follower.Match, follower.State == ProgressState.Snapshot)
            : null;

    /// <summary>Forgets entries up to <paramref name="index"/>, which must be applied. The host compacts its store alongside.</summary>
    public void CompactTo(LogIndex index)
    {
        Invariant.Require(index <= Applied, "only applied entries are compacted (§5.1)");
        if (index > CompactedTo.Index)
        {
            log.CompactTo(index);
        }
    }

    /// <summary>
    /// Tells the leader that the stream of a snapshot ended. After a failure the follower is probed again. If it still needs the
    /// snapshot, the host is asked for it again.
    /// </summary>
    public void ReportSnapshot(ReplicaId to, bool delivered) =>
        leadership?.Followers.Find(to)?.SnapshotEnded(log.CompactedTo.Index, delivered);

    private void AskForSnapshot(Leadership leading, ReplicaId to, Progress follower)
    {
        // A follower that is away gets no snapshot. Its first answer leads here again. A leader that joined by the log must first apply
        // the entry that names its group. Its snapshot would name none, and a voter that took it would never vote again.
        if (leading.Followers.IsAway(to) || log.ConfigurationAt(Applied).Voters.IsEmpty)
        {
            Hit(RaftProbe.SnapshotPutOff);
        }
        else if (Configuration.IsWitness(to))
        {
            SendSnapshotToWitness(to, follower);
        }
        else
        {
            Hit(RaftProbe.SnapshotNeeded);
            follower.NeedSnapshot();
            snapshotsToSend.Add(to);
        }
    }

    /// <summary>
    /// Takes a snapshot whose sender no longer leads. All that it holds is committed, so every later leader has it too (§3.6.3). It says
    /// nothing about who leads now.
    /// </summary>
    public void TakeCommitted(SnapshotMetadata snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (Role == RaftRole.Leader)
        {
            return;
        }

        if (Role != RaftRole.Follower)
        {
            // It has asked for votes with another log.
            BecomeFollower(Term, ReplicaId.None);
        }

        TakeSnapshot(snapshot);
        if (!Leader.IsNone)
        {
            Send(new AppendAccepted(Id, Leader, Term, Commit));
        }
    }

    private void AnswerSnapshot(SnapshotRequest request)
    {
        TakeSnapshot(request.Snapshot);
        Send(new AppendAccepted(Id, request.From, Term, Commit));
    }

    private void TakeSnapshot(SnapshotMetadata snapshot)
    {
        var last = snapshot.LastIncluded;
        if (last.Index > Commit)
        {
            Invariant.Require(last.Term <= Term, "a snapshot is not newer than the leader that sends it");
            if (log.Contains(last))
            {
                // All of it is here already (Log Matching, §3.5); what is committed there is committed here.
                Hit(RaftProbe.SnapshotCoveredByLog);
                CommitTo(last.Index);
            }
            else
            {
                Hit(RaftProbe.SnapshotInstalled);
                Install(snapshot);
            }
        }
        else
        {
            Hit(RaftProbe.StaleSnapshotIgnored);
        }
    }

    private void Install(SnapshotMetadata snapshot)
    {
        log.ResetTo(snapshot);
        Commit = appliedHandedOut = snapshot.LastIncluded.Index;
        snapshotToInstall = snapshot;
    }
}

/// <summary>A follower that has yet to catch up.</summary>
/// <param name="Match">Up to here it is known to hold the log.</param>
/// <param name="AwaitsSnapshot">
/// Whether its next entry was compacted away, and nothing is sent to it until <see cref="RaftNode.ReportSnapshot"/>.
/// </param>
internal readonly record struct LaggingFollower(LogIndex Match, bool AwaitsSnapshot);
