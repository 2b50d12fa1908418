namespace MultiDc.Raft.Paxos;

/// <summary>
/// Chooses a proposer's ballots, and its pauses after lost ones. Rounds follow a clock, so the first prepare for a key usually beats the
/// ballots of earlier writers. Only speed depends on that, never safety.
/// </summary>
/// <param name="proposer">The proposer's random number.</param>
public sealed class Ballots(ulong proposer)
{
    private ulong lastRound;

    // How far the clock of a rival is ahead.
    private ulong lead;

    /// <summary>
    /// How long to pause after a lost attempt, in phases: the time that a request and its reply take. The rival needs two to finish.
    /// </summary>
    /// <param name="losses">How many attempts of the proposal were lost.</param>
    /// <param name="random">A random number in [0, 1).</param>
    public static double PauseInPhases(int losses, double random) => 2 + (random * 2 * Math.Min(losses, 4));

    /// <summary>A ballot that is greater than all that this proposer has prepared or was refused for.</summary>
    /// <param name="clock">The time in microseconds. It may go back, and differ between proposers.</param>
    public Ballot Next(ulong clock) => new(lastRound = Math.Max(lastRound + 1, clock + lead), proposer);

    /// <summary>Notes the ballot for which an acceptor has refused.</summary>
    /// <param name="rival">The ballot.</param>
    /// <param name="clock">The time, as for <see cref="Next"/>.</param>
    public void Beat(Ballot rival, ulong clock) =>
        (lastRound, lead) = (Math.Max(lastRound, rival.Round), rival.Round > clock + lead ? rival.Round - clock : lead);
}
