using MultiDc.Raft.Paxos;

namespace MultiDc.Server.Registers;

/// <summary>
/// Takes turns with the proposers of other silos, by the claims of <see cref="Ballots"/>. It measures its <i>phase</i>: the time until a
/// majority has answered. So a slow link counts only if the majority needs it.
/// </summary>
internal sealed class KeyClaims(TimeProvider time, Random random)
{
    private const double ShortestPhaseMs = 2;

    // A proposer that is slower limps. It claims nothing, because nobody shall wait for it.
    private const double LongestPhaseMs = 250;

    // Without a majority, an attempt can fail at once.
    private static readonly TimeSpan PauseWithoutMajority = TimeSpan.FromMilliseconds(50);

    private readonly Lock gate = new();
    private readonly Ballots ballots = new((ulong)random.NextInt64());
    private double phaseMs;
    private bool limps;

    private long ClockMs => Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>An attempt takes two phases. Its claim grows with each loss, until it outlasts those of all rivals.</summary>
    /// <param name="losses">How many prepared attempts the proposal has lost to rivals.</param>
    /// <param name="after">The greatest ballot that the proposal has used or was refused for.</param>
    public Ballot NextBallot(int losses, Ballot after)
    {
        lock (gate)
        {
            return ballots.Next(ClockMs, limps ? 0 : (int)Math.Ceiling((2 + losses) * Math.Max(phaseMs, ShortestPhaseMs)), after);
        }
    }

    /// <summary>How long to pause after a lost attempt, so that the rival can finish.</summary>
    /// <param name="lost">The attempt's end.</param>
    /// <param name="losses">As for <see cref="NextBallot"/>, with this attempt.</param>
    public TimeSpan PauseAfter(Lost lost, int losses)
    {
        lock (gate)
        {
            // If the rival limps too, neither has a claim. Then chance must part them.
            return lost.Rival == default ? PauseWithoutMajority : TimeSpan.FromMilliseconds(
                ballots.YieldTo(lost.Rival, ClockMs)
                + (limps && losses > 1 ? LongestPhaseMs * (2 + (random.NextDouble() * 2 * Math.Min(losses, 4))) : 0));
        }
    }

    /// <summary>Notes how long a phase took, and how it ended.</summary>
    public void NotePhase(TimeSpan elapsed, Step next)
    {
        lock (gate)
        {
            // A refusal may come before a majority would have. But a proposer that always loses has no other measure.
            if (next is Lost lost && (lost.Rival == default || elapsed.TotalMilliseconds < phaseMs))
            {
                return;
            }

            var isTooLong = elapsed.TotalMilliseconds > LongestPhaseMs;
            limps = isTooLong || (limps && next is Lost);
            phaseMs += isTooLong ? 0 : (elapsed.TotalMilliseconds - phaseMs) / 8;
        }
    }
}
