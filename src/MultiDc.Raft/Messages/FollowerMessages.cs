namespace MultiDc.Raft;

/// <summary>Asks the leader for a read index, on behalf of the reads that reached the follower before this message left.</summary>
/// <param name="From">The follower.</param>
/// <param name="To">Its leader.</param>
/// <param name="Term">The follower's term.</param>
/// <param name="Number">Identifies the request, also among those that the follower sent before a restart.</param>
internal sealed record ReadIndexRequest(ReplicaId From, ReplicaId To, Term Term, ulong Number) : RaftMessage(From, To, Term);

/// <summary>The answer to a <see cref="ReadIndexRequest"/>.</summary>
/// <param name="From">The leader.</param>
/// <param name="To">The follower.</param>
/// <param name="Term">The term of both.</param>
/// <param name="Number">The request. The answer also holds for the follower's earlier requests.</param>
/// <param name="Index">No acknowledged write comes after this index. Zero if the reads must go to the leader instead.</param>
internal sealed record ReadIndexResponse(ReplicaId From, ReplicaId To, Term Term, ulong Number, LogIndex Index)
    : RaftMessage(From, To, Term);

/// <summary>Tells a follower that the entries of this term up to an index are committed as soon as it has them on disk.</summary>
/// <param name="From">The leader, which has them on disk.</param>
/// <param name="To">The follower.</param>
/// <param name="Term">The leader's term, and that of the entry at the index.</param>
/// <param name="Index">The last of these entries.</param>
internal sealed record CommitOffer(ReplicaId From, ReplicaId To, Term Term, LogIndex Index) : RaftMessage(From, To, Term);
