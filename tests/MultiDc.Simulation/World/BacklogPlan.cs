namespace MultiDc.Simulation;

/// <summary>How the replicas of a run keep their backlogs.</summary>
/// <param name="BudgetBytes">The disk space of each process.</param>
/// <param name="WindowBytes">How much a process may have on its way to one datacenter.</param>
/// <param name="DamageChance">How often a read finds a damaged entry.</param>
/// <param name="NoBacklogChance">How often a process keeps no backlog.</param>
internal sealed record BacklogPlan(long BudgetBytes, long WindowBytes, double DamageChance, double NoBacklogChance)
{
    /// <summary>True if nothing excuses a snapshot for a member that was only absent.</summary>
    public bool IsAmple => BudgetBytes == long.MaxValue;

    public static BacklogPlan Draw(RunRandom random, RaftNodeOptions node)
    {
        // With one entry in each append, a follower may never gain. Then only a small budget ends its lag.
        var window = random.PickOf(1, 5_000, 8_388_608);
        return node.MaxAppendBytes > 1 && random.OneIn(2)
            ? new(long.MaxValue, window, 0, 0)
            : new(random.PickOf(500, 5_000, 30_000), window, random.PickOf(0, 0.02), random.PickOf(0, 0.2));
    }

    public long DrawBudget(RunRandom random) => random.Chance(NoBacklogChance) ? 0 : BudgetBytes;
}
