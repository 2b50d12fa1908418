namespace MultiDc.Raft;

/// <summary>Where a leader hands its leadership to (§3.10), and whether it may do so without being asked.</summary>
internal sealed class LeadershipTransfer(int electionTimeoutTicks)
{
    /// <summary>The number of election timeouts in which a new leader keeps its leadership, unless it is asked to hand it over.</summary>
    private const int SettledTimeouts = 5;

    /// <summary>The number of election timeouts until the next attempt after a transfer that was given up.</summary>
    private const int RetryTimeouts = 20;

    private int ticksLeft;
    private int ticksUntilMove = SettledTimeouts * electionTimeoutTicks;

    /// <summary>The next leader; <see cref="ReplicaId.None"/> if no transfer is under way.</summary>
    public ReplicaId Target { get; private set; }

    /// <summary>Whether a transfer is under way.</summary>
    public bool IsUnderWay => !Target.IsNone;

    /// <summary>
    /// Whether a target was ever told to campaign. It may do so at any later time, and is elected in spite of all promises.
    /// </summary>
    public bool HasAskedForElection { get; private set; }

    /// <summary>Whether the leader may begin a transfer without being asked.</summary>
    public bool MayMove => ticksUntilMove == 0 && !IsUnderWay;

    public void Begin(ReplicaId target)
    {
        Target = target;
        ticksLeft = electionTimeoutTicks;
    }

    public void End() => Target = ReplicaId.None;

    /// <summary>The target is told to campaign.</summary>
    public void AskForElection() => HasAskedForElection = true;

    /// <summary>One unit of time has passed.</summary>
    /// <returns>Whether the transfer took too long and is given up, so that proposals need not wait for it any longer.</returns>
    public bool Tick()
    {
        ticksUntilMove = Math.Max(0, ticksUntilMove - 1);
        if (!IsUnderWay || --ticksLeft > 0)
        {
            return false;
        }

        ticksUntilMove = RetryTimeouts * electionTimeoutTicks;
        End();
        return true;
    }
}
