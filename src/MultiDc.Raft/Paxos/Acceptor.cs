namespace MultiDc.Raft.Paxos;

/// <summary>What an acceptor keeps of one key, and its rules.</summary>
/// <param name="Promised">The greatest ballot that it has promised.</param>
/// <param name="Accepted">The ballot of <paramref name="State"/>.</param>
/// <param name="State">The last state that it has accepted.</param>
internal sealed record Acceptor(Ballot Promised, Ballot Accepted, RegisterState State)
{
    /// <summary>An acceptor that has never heard of the key.</summary>
    public static Acceptor Initial { get; } = new(default, default, RegisterState.Initial);

    /// <summary>
    /// An acceptor of a new set. The others must be a majority of the former set, which answer nobody any more. So it has all that they
    /// have decided, and refuses every ballot that somebody may have used with them.
    /// </summary>
    public static Acceptor Succeeding(IReadOnlyCollection<Acceptor> majority) =>
        majority.MaxBy(static one => one.Accepted)! with { Promised = majority.Max(static one => one.Promised) };

    /// <summary>Answers a request. If the acceptor afterwards is another object, it must be durable before the reply is sent.</summary>
    public (Acceptor After, AcceptorReply Reply) Handle(AcceptorRequest request) => request switch
    {
        Peek => (this, new Promise(Accepted, State)),

        // Strictly greater, so only one proposer ever gets a majority for a ballot, even if it restarts.
        Prepare prepare when prepare.Ballot > Promised => (this with { Promised = prepare.Ballot }, new Promise(Accepted, State)),

        // A read only asks whether the state was accepted. The writer's reservation, or a later promise, does not change that.
        Accept { ReservesNext: false } repeated when repeated.Ballot == Accepted => (this, new Accepted()),
        Accept accept when !(accept.Ballot < Promised) =>
            (new(accept.ReservesNext ? accept.Ballot.Next : accept.Ballot, accept.Ballot, accept.State), new Accepted()),
        _ => (this, new Refusal(Promised)),
    };
}
