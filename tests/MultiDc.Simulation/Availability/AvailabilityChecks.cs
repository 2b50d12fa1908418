namespace MultiDc.Simulation.Availability;

/// <summary>
/// Judges a finished run by what the callers in healthy datacenters saw, and by the moves of its leaders. A failed call or a lost lease
/// fails a sweep. The other checks are bounds, which a few seeds may miss.
/// </summary>
internal sealed class AvailabilityChecks(AvailabilityWorld world, Application[] healthy)
{
    /// <summary>After an overload, latency must be normal within this time.</summary>
    public static readonly TimeSpan Recovery = TimeSpan.FromSeconds(10);

    // In bytes per second. Behind a narrower bottleneck, the queue at the start of an overload can still outlast a lease.
    private const double LeastCapacityForLeases = 500_000;

    private static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Reaction = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Prompt = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan PromptOnSlowDisks = TimeSpan.FromSeconds(3.1);
    private static readonly TimeSpan ThroughputWindow = TimeSpan.FromSeconds(10);

    private readonly AvailabilityPlan plan = world.Plan;
    private readonly Call[] calls =
        [.. world.Calls.Where(call => call.Kind != CallKind.HeavyPut && healthy.Any(client => client.Site == call.Site))];

    // With a witness, a write is in two datacenters only if it waits for the sick one. It does so for up to an election timeout.
    private bool NeedsSickReplica =>
        plan is { Scenario: Scenario.OneSickDatacenter, Layout.Shape: ReplicaShape.TwoAndWitness, Fault.Site: 0 or 1 };

    // A bad link also delays the witness, and the handover to a replica that has fallen behind.
    private TimeSpan LimitWithSickReplica => plan.Fault.Kind <= GrayFaultKind.Paused ? Prompt + ElectionTimeout : LongestGap;

    public void Check()
    {
        if (plan.Scenario == Scenario.Overload)
        {
            RequireThroughput(0.7, GrayFault.UnitBytes);
            if (plan.Capacity >= LeastCapacityForLeases)
            {
                RequireLeases();
            }

            RequireLatency("RecoversFromOverload", 0.9, Prompt, plan.End + Recovery, TimeSpan.MaxValue);
            return;
        }

        RequireNoFailure();
        RequireLeases();
        if (plan.Scenario == Scenario.BulkWriters)
        {
            RequireThroughput(0.5, Application.BulkBytes);
        }

        switch (plan.Scenario)
        {
            case Scenario.OneSickDatacenter or Scenario.BulkWriters:
                RequireNoGap();
                RequireLatency("PromptCalls", 0.75, Prompt, plan.Start + Reaction, plan.End);
                RequireFewTerms();
                break;
            case Scenario.RecurringFault:
                RequireNoGap();
                RequireLeaders("LeadersMoveOnce", 1, MovesOf);
                break;
            case Scenario.EqualSlowness or Scenario.RarePause:
                RequireLeaders("LeadersStay", 0, ElectionsOf);
                RequireLatency("PromptCalls", 0.9, plan.Scenario == Scenario.RarePause ? Prompt : PromptOnSlowDisks, plan.Start, plan.End);
                break;
        }
    }

    private void RequireNoFailure()
    {
        if (Array.FindAll(calls, static call => !call.HasSucceeded) is [var first, ..] failed)
        {
            world.Report("NoCallFails", $"{failed.Length} of {calls.Length} calls failed. {first}");
        }
    }

    private void RequireLeases()
    {
        if (Array.Find(healthy, static client => client.LeaseLostAt is not null) is { LeaseLostAt: { } at } loser)
        {
            world.Report("LeasesAreKept", $"the client in {Layout.DatacenterAt(loser.Site)} lost its lease at {at.TotalSeconds:0.0} s");
        }
    }

    private void RequireNoGap()
    {
        foreach (var puts in calls.Where(static call => call.Kind == CallKind.Put).GroupBy(static call => call.Site))
        {
            // After the last put has begun, there may be nothing to complete.
            var lastStart = puts.Max(static call => call.Start);
            foreach (var (before, after) in puts.Zip(puts.Skip(1)))
            {
                if (before.End < lastStart && after.End - before.End > LongestGap)
                {
                    var gap = $"from {before.End.TotalSeconds:0.0} to {after.End.TotalSeconds:0.0} s";
                    world.ReportMiss("NoLongGap", $"{Layout.DatacenterAt(puts.Key)} completed no put {gap}");
                }
            }
        }
    }

    private void RequireLatency(string check, double share, TimeSpan usual, TimeSpan from, TimeSpan to)
    {
        foreach (var kind in calls.Where(call => call.Start >= from && call.Start < to).GroupBy(static call => call.Kind))
        {
            var limit = kind.Key == CallKind.Put && NeedsSickReplica ? LimitWithSickReplica : usual;
            var prompt = kind.Count(call => call.HasSucceeded && call.Duration <= limit);
            if (prompt < share * kind.Count())
            {
                world.ReportMiss(check, $"only {prompt} of {kind.Count()} {kind.Key}s succeeded within {limit.TotalMilliseconds:0} ms");
            }
        }
    }

    private void RequireFewTerms()
    {
        var terms = world.Groups.Average(group => ElectionsOf(group).Sum(static election => election.NewTerms));
        if (terms > 2)
        {
            world.ReportMiss("FewTerms", $"shards average {terms:0.0} new terms");
        }
    }

    private void RequireLeaders(string check, int most, Func<ShardGroup, List<Election>> find)
    {
        foreach (var group in world.Groups)
        {
            if (find(group) is var elections && elections.Count > most)
            {
                world.ReportMiss(check, $"{group.Shard} had {elections.Count} new leaders: {string.Join(", ", elections.Take(4))}");
            }
        }
    }

    private void RequireThroughput(double share, int bytes)
    {
        var capacity = ThroughputWindow.TotalSeconds * plan.Capacity / bytes;
        for (var from = plan.Start; from < plan.End; from += ThroughputWindow)
        {
            var stored = world.Calls.Count(call =>
                call is { Kind: CallKind.HeavyPut, HasSucceeded: true } && call.End >= from && call.End < from + ThroughputWindow);
            if (stored < share * capacity)
            {
                world.ReportMiss(
                    "KeepsThroughput", $"{stored} of {capacity:0} possible puts succeeded in 10 s from {from.TotalSeconds:0} s");
            }
        }
    }

    // A leader that was cut off may have the only complete log, and then wins again. That is a new term, but no move.
    private List<Election> MovesOf(ShardGroup group) => ElectionsOf(group).FindAll(
        election => group.Elections.FindLast(earlier => earlier.Term < election.Term)?.Winner != election.Winner);

    private List<Election> ElectionsOf(ShardGroup group) =>
        group.Elections.FindAll(election => election.At >= plan.Start && election.At <= plan.End);
}
