namespace MultiDc.Raft.Paxos;

/// <summary>What a proposer asks of an acceptor, about one key.</summary>
internal abstract record AcceptorRequest;

/// <summary>Asks for what the acceptor has accepted. It takes no ballot, so it disturbs no writer.</summary>
internal sealed record Peek : AcceptorRequest;

/// <summary>Phase 1a: asks for the promise to accept no lesser ballot.</summary>
internal sealed record Prepare(Ballot Ballot) : AcceptorRequest;

/// <summary>Phase 2a: asks to accept a state.</summary>
/// <param name="Ballot">The ballot. It carries one state, ever.</param>
/// <param name="State">The state.</param>
/// <param name="ReservesNext">True to prepare <see cref="Ballot.Next"/> as well. Then the proposer's next write takes one round
/// trip.</param>
internal sealed record Accept(Ballot Ballot, RegisterState State, bool ReservesNext) : AcceptorRequest;

/// <summary>What an acceptor answers.</summary>
internal abstract record AcceptorReply;

/// <summary>
/// Phase 1b, and the answer to a <see cref="Peek"/>, which promises nothing: the last state that the acceptor has accepted.
/// </summary>
internal sealed record Promise(Ballot Accepted, RegisterState State) : AcceptorReply;

/// <summary>Phase 2b: the acceptor has accepted the state.</summary>
internal sealed record Accepted : AcceptorReply;

/// <summary>The acceptor has promised this ballot, which rules the request out.</summary>
internal sealed record Refusal(Ballot Promised) : AcceptorReply;
