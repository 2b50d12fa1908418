using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>What a replica's node was doing after a round.</summary>
internal sealed record PumpStatus(
    RaftRole Role, Term Term, ReplicaPlace? Leader, LogIndex Commit, LogIndex Applied, EntryId LastEntry, Epoch Epoch,
    GroupConfiguration Configuration, bool IsConfigurationCommitted, bool IsQuiesced, UneventfulAnswers Uneventful, bool IsLeaderSilent,
    bool IsHandingOver)
{
    public LogIndex Last => LastEntry.Index;

    /// <summary>
    /// The leader, unless it has been silent for so long that a voter would give it up (<see cref="RaftNode.IsLeaderSilent"/>).
    /// </summary>
    public ReplicaPlace? HeardLeader => IsLeaderSilent ? null : Leader;
}
