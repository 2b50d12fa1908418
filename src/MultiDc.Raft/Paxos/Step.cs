namespace MultiDc.Raft.Paxos;

/// <summary>What a proposer's host must do next.</summary>
internal abstract record Step;

/// <summary>Send the request to all acceptors, and hand each answer back with this same request. Never wait for a certain one.</summary>
internal sealed record Broadcast(AcceptorRequest Request) : Step;

/// <summary>The attempt has failed. Begin another one, under a greater ballot.</summary>
/// <param name="Rival">The ballot for which an acceptor has refused. Default if too many did not answer.</param>
internal sealed record Lost(Ballot Rival) : Step;

/// <summary>A majority has accepted the state. Only now may a client hear of it.</summary>
/// <param name="Ballot">The ballot.</param>
/// <param name="State">The state.</param>
internal sealed record Decided(Ballot Ballot, RegisterState State) : Step;

/// <summary>So many proposers have followed an earlier attempt that nobody can tell any more whether it has happened.</summary>
internal sealed record Undecidable : Step;
