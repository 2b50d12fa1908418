namespace MultiDc.Server.Transactions;

/// <summary>What a replica does next with a well-formed write.</summary>
internal enum WriteRoute
{
    /// <summary>Hand it to the pump. The pump may still refuse it, and the state machine may find its keys held.</summary>
    Propose,

    /// <summary>Wait for the transaction that holds its keys, or for the end of a backup's pause. Then propose it.</summary>
    Wait,

    /// <summary>It is a batch over several shards, so the <see cref="Coordinator"/> commits it.</summary>
    Coordinate,

    /// <summary>It is a step of a transaction, and another has its turn. Steps never wait, so there is no deadlock.</summary>
    Refuse,
}
