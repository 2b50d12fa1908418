namespace MultiDc.Server.Pump;

/// <summary>
/// Makes a leader wait longer for a silent follower when the witness answers late too, because the fault is then probably its own.
/// If the witness stood in, it would refuse to elect that follower until the follower had caught up over the leader's bad link.
/// Only the pump's own turns use this class.
/// </summary>
internal sealed class WitnessDelay(RaftNode node, RaftNodeOptions options)
{
    // If the follower is really dead, writes pause for this long, which the leases of global grains must outlast.
    private const int LongTimeouts = 4;
    private const int UnsteadyTimeouts = 2;

    private int ticksSinceWitnessAnswered;
    private int unsteadyTicksLeft;

    public void Hear(RaftMessage message)
    {
        if (node.Configuration.IsWitness(message.From) && node.Configuration.IsVoter(message.From))
        {
            ticksSinceWitnessAnswered = 0;
        }
    }

    public void CountTicks(int ticks)
    {
        if (node.Role != RaftRole.Leader || node.Configuration.Witnesses.IsEmpty)
        {
            ticksSinceWitnessAnswered = 0;
            unsteadyTicksLeft = 0;
            return;
        }

        // One retransmission of TCP delays an answer by about this much.
        var lateTicks = (2 * options.HeartbeatTicks) + 1;
        ticksSinceWitnessAnswered = Math.Min(ticksSinceWitnessAnswered + ticks, lateTicks);
        unsteadyTicksLeft = Math.Max(0, unsteadyTicksLeft - ticks);
        if (ticksSinceWitnessAnswered == lateTicks)
        {
            unsteadyTicksLeft = UnsteadyTimeouts * options.ElectionTimeoutTicks;
        }

        node.WitnessDelayTimeouts = unsteadyTicksLeft > 0 ? LongTimeouts : 1;
    }
}
