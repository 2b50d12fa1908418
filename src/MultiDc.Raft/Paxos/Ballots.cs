namespace MultiDc.Raft.Paxos;

/// <summary>
/// Chooses a proposer's ballots, and its pauses after lost ones. An attempt <i>claims</i> the key for the time that it needs: its round is
/// the time at which the claim ends. So acceptors refuse quicker rivals meanwhile, and the refusal tells these how long to pause. Only
/// speed and fairness depend on clocks, never safety.
/// </summary>
/// <remarks>
/// A round has the end of the claim in ms (44 bits), its length in ms (10 bits), and room for <see cref="Ballot.Next"/> (10 bits). The
/// length tells a claim from a clock that is ahead. Acceptors only compare rounds.
/// </remarks>
/// <param name="proposer">The proposer's random number.</param>
internal sealed class Ballots(ulong proposer)
{
    private const int LengthShift = 10;
    private const int EndShift = 20;
    private const int MaxClaimMs = (1 << (EndShift - LengthShift)) - 1;

    // How far the clock of a rival is ahead.
    private long leadMs;

    /// <summary>The ballot of an attempt.</summary>
    /// <param name="clockMs">The time. It is not negative. It may go back, and differ between proposers.</param>
    /// <param name="claimMs">How long rivals shall leave the key alone. About one second at most counts.</param>
    /// <param name="after">The greatest ballot that the proposal has used or was refused for. The result is greater.</param>
    public Ballot Next(long clockMs, int claimMs, Ballot after)
    {
        var lengthMs = Math.Clamp(claimMs, 0, MaxClaimMs);
        var round = ((ulong)(clockMs + leadMs + lengthMs) << EndShift) | ((ulong)lengthMs << LengthShift);
        return new(Math.Max(round, after.Round + 1), proposer);
    }

    /// <summary>Notes the ballot for which an acceptor has refused.</summary>
    /// <param name="rival">The ballot.</param>
    /// <param name="clockMs">The time, as for <see cref="Next"/>.</param>
    /// <returns>How many ms of its claim are left. Never more than its length, whatever the clocks tell.</returns>
    public int YieldTo(Ballot rival, long clockMs)
    {
        var (endMs, lengthMs) = ((long)(rival.Round >> EndShift), (long)(rival.Round >> LengthShift) & MaxClaimMs);
        leadMs = Math.Max(leadMs, endMs - lengthMs - clockMs);
        return (int)Math.Max(0, endMs - clockMs - leadMs);
    }
}
