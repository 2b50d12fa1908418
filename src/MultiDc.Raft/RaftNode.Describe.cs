namespace MultiDc.Raft;

/// <summary>Looking inside.</summary>
internal sealed partial class RaftNode
{
    private static readonly SortedList<ReplicaId, Progress> NoFollowers = [];

    /// <summary>The state in words: role, term, vote, leader, indices, and each follower as the leader sees it.</summary>
    public string Describe()
    {
        var lines = new List<string>
        {
            $"{Id} {Role} term={Term} vote={votedFor} leader={Leader}"
                + $" commit={Commit} applied={Applied} last={LastEntry} compacted={CompactedTo}"
                + (noVoteTicksLeft > 0 ? $" noVoteTicks={noVoteTicksLeft}" : "")
                + (IsQuiesced ? " quiesced" : "")
                + (leadership is { Transfer: { IsUnderWay: true } transfer } ? $" transfer={transfer.Target}" : ""),
        };
        lines.AddRange(Followers.Select(follower => $"  {follower.Key}: {follower.Value}"));
        return string.Join('\n', lines);
    }

    /// <summary>The log, for checks from outside that follow every replica's entries.</summary>
    internal RaftLog Log => log;

    /// <summary>The other members as this leader sees them; none while it does not lead.</summary>
    internal IReadOnlyDictionary<ReplicaId, Progress> Followers => leadership?.Followers.ById ?? NoFollowers;

    /// <summary>What must hold between any two calls. Tests ask after every input.</summary>
    internal void Check()
    {
        log.Check();
        Invariant.Require(Applied <= appliedHandedOut && appliedHandedOut <= Commit, "applied ≤ handed out for applying ≤ commit");
        Invariant.Require(Commit <= log.Last.Index, "commit ≤ last");
        var installs = snapshotToInstall is not null || advanceAppliedTo is not null;
        Invariant.Require(installs || log.CompactedTo.Index <= Applied, "compacted ≤ applied");
        Invariant.Require(log.Last.Term <= Term, "no entry is newer than the term");
        Invariant.Require(Term >= hardStateHandedOut.Term && Commit >= hardStateHandedOut.Commit, "hard state never goes back");
        Invariant.Require((Role == RaftRole.Leader) == (Leader == Id), "who leads knows it");
        Invariant.Require(Role == RaftRole.Follower || !Configuration.IsWitness(Id), "a witness never stands for election");
        Invariant.Require((Role == RaftRole.Leader) == (leadership is not null), "only a leader leads");
        Invariant.Require(Role is RaftRole.Follower or RaftRole.PreCandidate || votedFor == Id, "who stands votes for itself");
        Invariant.Require(!IsQuiesced || (Applied == log.Last.Index && !Leader.IsNone), "only what is idle is quiesced");
        if (leadership is { } leading)
        {
            Check(leading);
        }
    }

    private void Check(Leadership leading)
    {
        var followers = leading.Followers;
        var others = Configuration.Members.Where(member => member != Id);
        Invariant.Require(followers.ById.Keys.SequenceEqual(others), "a leader sees every other member");
        foreach (var (_, follower) in followers)
        {
            follower.Check();
            Invariant.Require(follower.Match <= log.Last.Index && follower.Next <= log.Last.Index.Next(), "followers are not ahead");
        }

        leading.Reads.Check();
        var confirmed = followers.RoundConfirmedByQuorum(leading.Round);
        var isUnconfirmed = leading.Reads.FirstRound is not { } first || first > confirmed || leading.Offered > Commit;
        Invariant.Require(isUnconfirmed, "no read waits for answers that are here already");
        Invariant.Require(!IsQuiesced || !leading.Heartbeat.IsDue, "only what is idle is quiesced");
        Invariant.Require(leading.UncommittedBytes == log.BytesBetween(Commit, log.Last.Index), "uncommitted bytes are counted");

        // A leader looks for commits when it has written something. With witnesses it does so at ticks too, since a voter that falls
        // silent may change what is committed.
        var isAllWritten = log.Durable == log.Last.Index && writing is null && advanceAppliedTo is null && Configuration.Witnesses.IsEmpty;
        var held = followers.HeldByQuorum();
        Invariant.Require(!isAllWritten || held <= Commit || log.TermAt(held) != Term, "no entry waits for answers that are here already");
    }
}
