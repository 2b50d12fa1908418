namespace MultiDc.Linearizability;

/// <summary>The ways in which a history of transactions can be wrong. The names with a G are Adya's, as Elle uses them.</summary>
public enum AnomalyKind
{
    /// <summary>A cycle of writes: lists disagree on the order of transactions.</summary>
    G0,

    /// <summary>A read returned a number of a transaction that was rejected.</summary>
    G1a,

    /// <summary>A read returned only some of the numbers that another transaction appended to the key.</summary>
    G1b,

    /// <summary>A cycle of writes, and of reads that saw them.</summary>
    G1c,

    /// <summary>A cycle in which one read missed a write, such as read skew or a lost update.</summary>
    GSingle,

    /// <summary>A cycle in which several reads missed a write, such as write skew.</summary>
    G2Item,

    /// <summary>A list has a number twice.</summary>
    Duplicate,

    /// <summary>Of two reads of a key, neither is the beginning of the other.</summary>
    IncompatibleOrder,

    /// <summary>A list has a number that nobody appended to it.</summary>
    Garbage,

    /// <summary>A read contradicts its own transaction's appends, or a list has the appends of one transaction out of order.</summary>
    Internal,
}

/// <summary>A proof that a history is not strictly serializable.</summary>
/// <param name="Kind">What is wrong.</param>
/// <param name="UsesRealTime">True if the cycle has a transaction that ended before the next one began, as with a stale read.</param>
/// <param name="Transactions">The positions in the history of the transactions that take part. Of a cycle: in its order.</param>
/// <param name="Description">The proof in plain words. It calls the transaction at position 7 "T7".</param>
public sealed record Anomaly(AnomalyKind Kind, bool UsesRealTime, IReadOnlyList<int> Transactions, string Description)
{
    /// <summary>The usual name, such as <c>G-single-realtime</c>.</summary>
    public string Name => (Kind switch { AnomalyKind.GSingle => "G-single", AnomalyKind.G2Item => "G2-item", _ => Kind.ToString() })
        + (UsesRealTime ? "-realtime" : "");

    /// <summary>The name and the description.</summary>
    public override string ToString() => $"{Name}: {Description}";
}
