namespace MultiDc.Raft.Paxos;

/// <summary>A ballot number. The default is less than all that proposers use.</summary>
/// <param name="Round">Compared first.</param>
/// <param name="Proposer">A random number of the proposer. Safety does not need it to be unique.</param>
internal readonly record struct Ballot(ulong Round, ulong Proposer) : IComparable<Ballot>
{
    /// <summary>The same proposer's next ballot.</summary>
    public Ballot Next => this with { Round = Round + 1 };

    /// <summary>Compares two ballots.</summary>
    public static bool operator <(Ballot left, Ballot right) => left.CompareTo(right) < 0;

    /// <summary>Compares two ballots.</summary>
    public static bool operator >(Ballot left, Ballot right) => left.CompareTo(right) > 0;

    /// <inheritdoc/>
    public int CompareTo(Ballot other) => (Round, Proposer).CompareTo((other.Round, other.Proposer));

    /// <inheritdoc/>
    public override string ToString() => $"{Round}.{Proposer:x}";
}
