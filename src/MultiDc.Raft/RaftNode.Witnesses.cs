using System.Collections.Immutable;

namespace MultiDc.Raft;

/// <summary>
/// What a leader sends to a witness: ids without payloads, and metadata without state. <see cref="CommitQuorum"/> says why that is
/// enough, and when commits no longer wait for a full voter.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// For how many election timeouts a full voter must be silent before a witness stands in for it. The default is 1. Raise it while this
    /// replica's own links may be the cause, because the voter cannot be elected once the witness knows entries that it lacks.
    /// </summary>
    public int WitnessDelayTimeouts
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
            field = value;
        }
    } = 1;

    /// <summary>
    /// The host has reason to believe that a follower's process is gone, as for <see cref="ForgetLeader"/>. In a group with witnesses,
    /// commits no longer wait for it, as if it had been silent for an election timeout. They wait again when it was heard and has caught
    /// up. If the host is wrong, that is soon. Until then the follower may lack entries that a witness knows, and could not be elected if
    /// this leader were lost.
    /// </summary>
    public void ReportGone(ReplicaId follower)
    {
        if (leadership?.Followers.Find(follower) is { } gone)
        {
            Hit(RaftProbe.FollowerLeftOut);
            gone.Gone();
        }
    }

    private ImmutableArray<LogEntry> EntriesFor(ReplicaId to, ImmutableArray<LogEntry> entries) =>
        Configuration.IsWitness(to) ? [.. entries.Select(WithoutPayload)] : entries;

    private static LogEntry WithoutPayload(LogEntry entry) =>
        entry.Kind == EntryKind.Command ? new LogEntry(entry.Id, EntryKind.WithheldCommand, default) : entry;

    /// <summary>A witness has no state, so the metadata is the whole snapshot. It may be lost, like any message.</summary>
    private void SendSnapshotToWitness(ReplicaId to, Progress follower)
    {
        Hit(RaftProbe.WitnessSnapshotSent);
        Send(new SnapshotRequest(Id, to, Term, SnapshotAt(Applied)));
        follower.NeedSnapshot();
        follower.SnapshotEnded(Applied, delivered: false);
    }
}
