namespace MultiDc.Raft.Paxos;

/// <summary>
/// One change of one key, decided by single-decree Paxos that rewrites a value (CASPaxos): prepare, take the latest state that a majority
/// tells, change it, and let a majority accept that. It may take several attempts, and the change still happens once.
/// </summary>
/// <remarks>
/// Why it is safe: a decided state was accepted by a majority. Every greater ballot was prepared by a majority, which meets that one. So
/// its state descends from the decided one. Any set of acceptors may serve the next attempt if it succeeds the former set, see
/// <see cref="Acceptor.Succeeding"/>.
/// </remarks>
/// <param name="change">Makes the next value, and a result for the client. It may run in each attempt.</param>
/// <typeparam name="TResult">The result.</typeparam>
internal sealed class Proposal<TResult>(Func<ReadOnlyMemory<byte>, (ReadOnlyMemory<byte> Value, TResult Result)> change)
{
    // The attempts that have sent a changed state. At most one of them is in the chain.
    private readonly List<(Ballot Ballot, TResult Result)> attempts = [];
    private Replies? replies;
    private int acceptorCount;

    /// <summary>The result. It counts only after <see cref="Decided"/>.</summary>
    public TResult? Result { get; private set; }

    /// <summary>True once an accept was sent. From then on, a failure leaves the outcome unknown.</summary>
    public bool MayHaveHappened => attempts.Count > 0;

    /// <summary>Begins an attempt with phase 1.</summary>
    /// <param name="acceptors">The number of acceptors.</param>
    /// <param name="ballot">The ballot.</param>
    public Step Begin(int acceptors, Ballot ballot)
    {
        acceptorCount = acceptors;
        return Send(new Prepare(ballot));
    }

    /// <summary>Begins an attempt with phase 2, because the acceptors that took the last state have promised the next ballot.</summary>
    /// <param name="acceptors">The number of acceptors. They must be the same as then.</param>
    /// <param name="last">What this proposer's last proposal for the key has decided. Use it once only.</param>
    public Step Begin(int acceptors, Decided last)
    {
        acceptorCount = acceptors;
        return Propose(last.Ballot.Next, last.State);
    }

    /// <summary>Takes an acceptor's reply. Late and doubled ones do no harm.</summary>
    /// <param name="from">The acceptor, from zero.</param>
    /// <param name="asked">The request of the <see cref="Broadcast"/>.</param>
    /// <param name="reply">The reply. Null if the acceptor has failed, or did not answer in time.</param>
    /// <returns>Null while there is nothing to do.</returns>
    public Step? Receive(int from, AcceptorRequest asked, AcceptorReply? reply)
    {
        if (replies?.TryAdd(from, asked, reply) != true)
        {
            return null;
        }

        // One refusal ends the attempt, because the acceptor that could outvote it may be lost.
        return (asked, reply) switch
        {
            (_, Refusal refusal) => End(new Lost(refusal.Promised)),
            (Prepare prepare, _) when replies.HasMajority => Propose(prepare.Ballot, replies.Latest.State),
            (Accept accept, _) when replies.HasMajority => End(new Decided(accept.Ballot, accept.State)),
            _ => replies.IsHopeless ? End(new Lost(default)) : null,
        };
    }

    private Step Propose(Ballot ballot, RegisterState found)
    {
        // An earlier attempt has survived. It may not be decided yet, so its state is accepted again, unchanged.
        if (attempts.FindIndex(attempt => found.DescendsFrom(attempt.Ballot) == true) is >= 0 and var survivor)
        {
            Result = attempts[survivor].Result;
            return Send(new Accept(ballot, found, ReservesNext: true));
        }

        if (attempts.Exists(attempt => found.DescendsFrom(attempt.Ballot) is null))
        {
            return End(new Undecidable());
        }

        // Even a change that changes nothing must be accepted: what it has seen may not be decided.
        (var value, Result) = change(found.Value);
        attempts.Add((ballot, Result));
        return Send(new Accept(ballot, found.Then(ballot, value), ReservesNext: true));
    }

    private Broadcast Send(AcceptorRequest request)
    {
        replies = new(request, acceptorCount);
        return new(request);
    }

    private Step End(Step step)
    {
        replies = null;
        return step;
    }
}
