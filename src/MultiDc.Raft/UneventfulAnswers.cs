namespace MultiDc.Raft;

/// <summary>Answers that now tell a leader only that the follower lives: see <see cref="RaftNode.UneventfulAnswers"/>.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Accepted">Acceptances of exactly this entry; none if zero.</param>
/// <param name="Round">Answers to heartbeats up to this round; none if zero.</param>
internal readonly record struct UneventfulAnswers(Term Term, LogIndex Accepted, ulong Round)
{
    /// <summary>Whether the message is one.</summary>
    public bool Include(RaftMessage message) => message switch
    {
        AppendAccepted answer => answer.Term == Term && Accepted != LogIndex.Zero && answer.Match == Accepted,
        HeartbeatResponse answer => answer.Term == Term && answer.Round > 0 && answer.Round <= Round,
        _ => false,
    };
}
