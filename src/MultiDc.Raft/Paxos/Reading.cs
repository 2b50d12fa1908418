namespace MultiDc.Raft.Paxos;

/// <summary>
/// One linearizable read of one key, without a ballot. If a majority tells the same ballot, its state is decided, and nothing later was
/// decided before the read began. Otherwise the read sends the latest accept once more. After <see cref="Lost"/>, read by a
/// <see cref="Proposal{TResult}"/> that changes nothing.
/// </summary>
/// <param name="acceptors">The number of acceptors.</param>
internal sealed class Reading(int acceptors)
{
    private Replies? replies;

    /// <summary>Begins the read.</summary>
    public Step Begin()
    {
        replies = new(new Peek(), acceptors);
        return new Broadcast(replies.Request);
    }

    /// <inheritdoc cref="Proposal{TResult}.Receive"/>
    /// <returns>Null while there is nothing to do. A <see cref="Decided"/> of a read has reserved no ballot.</returns>
    public Step? Receive(int from, AcceptorRequest asked, AcceptorReply? reply)
    {
        if (replies?.TryAdd(from, asked, reply) != true)
        {
            return null;
        }

        return (asked, reply) switch
        {
            (_, Refusal refusal) => End(new Lost(refusal.Promised)),
            (Peek, _) when replies.HasMajority => Confirm(replies),
            (Accept accept, _) when replies.HasMajority => End(new Decided(accept.Ballot, accept.State)),
            _ => replies.IsHopeless ? End(new Lost(default)) : null,
        };
    }

    // It does not wait for the other acceptors to agree, because they may be lost.
    private Step Confirm(Replies peeks)
    {
        var (ballot, state) = peeks.Latest;
        replies = new(new Accept(ballot, state, ReservesNext: false), acceptors);
        foreach (var holder in peeks.ThatHold(ballot))
        {
            replies.TryAdd(holder, replies.Request, new Accepted());
        }

        return replies.HasMajority ? End(new Decided(ballot, state)) : new Broadcast(replies.Request);
    }

    private Step End(Step step)
    {
        replies = null;
        return step;
    }
}
