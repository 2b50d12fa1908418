namespace MultiDc.Simulation;

/// <summary>
/// One run of one seed. A safety phase, in which anything may go wrong and every step is checked; then the faults stop and everything must
/// converge and serve; then what only the end can tell.
/// </summary>
internal sealed class SimulationRun(ulong seed, TextWriter? conversation = null)
{
    private static readonly TimeSpan LongestSafetyPhase = TimeSpan.FromMinutes(120);

    // A group that has answered nothing for so long is stuck, and not just asked too little.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromMinutes(30);

    /// <summary>Runs it. The same seed gives the same result, always and everywhere.</summary>
    public RunResult Go()
    {
        var plan = RunPlan.Draw(seed);
        var startedAt = System.Diagnostics.Stopwatch.GetTimestamp();
        using var world = new SimulatedWorld(plan, conversation);
        var caller = SynchronizationContext.Current;

        // Somebody else's context would take the pumps' continuations to other threads.
        SynchronizationContext.SetSynchronizationContext(null);
        SafetyViolationException? violation = null;
        try
        {
            foreach (var line in plan.Describe())
            {
                world.Conversation.Tell($"PLAN {line}");
            }

            world.Conversation.Tell($"IDS {string.Join(", ", world.Replicas.Select(static r => $"{r}={r.Id}"))}");
            Go(world);
        }
        catch (SafetyViolationException exception)
        {
            violation = world.Violations.First ?? exception;
            world.Conversation.Tell($"VIOLATION {violation.Message}");
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(caller);
        }

        return new()
        {
            Seed = seed,
            Plan = plan,
            Digest = world.Digest.Value,
            Violation = violation,
            Operations = world.Operations,
            Answered = world.Answered,
            Faults = world.Faults.Total,
            FaultCounts = world.Faults.Counts,
            RareEventCounts = world.RareEvents.Counts,
            ProbeCounts = world.Probes.Counts,
            Committed = world.Checks.Committed.Last,
            Parcels = world.Network.Sent,
            Occurrences = world.Events.Happened,
            Simulated = world.Events.Now,
            Elapsed = System.Diagnostics.Stopwatch.GetElapsedTime(startedAt),
        };
    }

    private static void Go(SimulatedWorld world)
    {
        world.Clients.ToList().ForEach(client => world.Events.After(world.NextPause(world.Random), client.Begin));
        world.Coordination?.Begin();
        world.Faults.Begin();
        world.Operator.Begin();
        world.Mover?.Begin();
        SafetyPhase(world);
        LivenessPhase(world);
        if (world.Coordination is { } coordination)
        {
            LetLeasesEnd(world, coordination.Plan.Ttl);
            if (world.Plan.FetchesHistory)
            {
                RestartInTurn(world);
            }

            var leader = world.Leader!;
            coordination.Watchers.ToList().ForEach(watcher => watcher.Finish(leader));
        }

        LetBacklogsGo(world);
        LinearizableHistory.Check(world);
        var model = DumbStateMachine.Of(world.Checks.Committed);
        ExactlyOnce.Check(world, model);
        WatchHistories.Check(world, model);
        world.Checks.Histories.Check(model);
        FencedWrites.Check(world);
        world.Checks.Leases.Check(model);
        ToldChanges.Check(world, model);
        model.Expiries.ForEach(_ => world.RareEvents.Hit(RareEvent.LeaseExpired));
    }

    private static void SafetyPhase(SimulatedWorld world)
    {
        var (answered, answeredAt) = (0, TimeSpan.Zero);

        // Long faults may have kept the clients from their work: then the run goes on until it has shown what it must.
        while (world.Events.Now < world.Plan.SafetyPhase
            || world.Answered < world.Plan.LeastOperations
            || world.Faults.Total < world.Plan.LeastFaults)
        {
            if (world.Answered > answered)
            {
                (answered, answeredAt) = (world.Answered, world.Events.Now);
            }

            if (world.Events.Now > LongestSafetyPhase && world.Events.Now - answeredAt > LongestSilence)
            {
                world.Violations.Report(
                    "Deadlock", $"no operation was answered after {answeredAt.TotalSeconds:0} s: {Convergence.Missing(world)}");
            }
            else if (world.Events.Now > LongestSafetyPhase)
            {
                world.Violations.Report(
                    "Load", $"{world.Answered} operations were answered and {world.Faults.Total} faults begun within {LongestSafetyPhase.TotalMinutes} minutes");
            }

            Step(world);
        }
    }

    private static void LivenessPhase(SimulatedWorld world)
    {
        world.Conversation.Tell($"THE FAULTS STOP");
        world.Network.IsCalm = true;
        world.Faults.StopForGood();
        world.Operator.FinishOnly();
        world.ClientsMayBegin = false;
        Converge(world, 40 * world.Plan.ElectionTimeout + TimeSpan.FromSeconds(60));

        // Everybody is served again.
        world.ClientsMayBegin = true;
        var (answered, latest) = (world.Answered, world.Answered);
        var patience = TimeSpan.FromSeconds(20) + (5 * world.Plan.ElectionTimeout);
        var until = world.Events.Now + patience;
        foreach (var client in world.Clients)
        {
            client.Begin();
        }

        while (world.Answered < answered + (3 * world.Clients.Count))
        {
            // With one entry on its way at a time over a slow link, operations wait for each other.
            if (world.Answered > latest)
            {
                (latest, until) = (world.Answered, world.Events.Now + patience);
            }

            if (world.Events.Now > until)
            {
                Convergence.Fail(world, $"only {world.Answered - answered} operations were served");
            }

            Step(world);
        }

        world.ClientsMayBegin = false;
        Converge(world, 20 * world.Plan.ElectionTimeout + TimeSpan.FromSeconds(30));
    }

    // A replica far behind on a slow link may take long, but never so long without getting any further.
    private static void Converge(SimulatedWorld world, TimeSpan withoutProgress)
    {
        var (until, best) = (world.Events.Now + withoutProgress, 0UL);
        var latest = world.Events.Now + LongestSafetyPhase;
        var pokeAt = world.Events.Now + (4 * world.Plan.ElectionTimeout);
        while (Convergence.Missing(world) is { } missing)
        {
            if (Convergence.Progress(world) is var progress && progress > best)
            {
                (until, best) = (world.Events.Now + withoutProgress, progress);
            }

            if (world.Events.Now > until + world.Logger.LongestRebuildPause || world.Events.Now > latest)
            {
                Convergence.Fail(world, missing);
            }

            // A group that has fallen silent notices the loss of its leader when somebody wants something.
            if (world.Plan.Node.QuiesceAfterTicks > 0 && world.Events.Now > pokeAt)
            {
                pokeAt = world.Events.Now + (8 * world.Plan.ElectionTimeout);
                world.Clients[0].BeginOne();
            }

            // Looking costs more than a step.
            for (var i = 0; i < 50; i++)
            {
                Step(world);
            }
        }
    }

    // A restarted replica must get back as much history as the others have, unless it has no room.
    private static void RestartInTurn(SimulatedWorld world)
    {
        LetFetchesEnd(world);
        var group = world.Leader!.Pump!.Node.Configuration;
        SimulatedReplica[] full =
            [.. group.Members.Where(member => !group.IsWitness(member)).Select(world.ReplicaWith).Where(static one => !one.IsLost)];
        if (full.Length < 2)
        {
            return;
        }

        foreach (var replica in full)
        {
            var oldest = full.Where(other => other != replica).Min(static other => other.Process!.Pump!.History.CompactedTo.Value);
            world.Conversation.Tell($"{replica} is restarted in its turn");
            replica.KillProcesses();
            world.StartIfDown(replica);
            LetFetchesEnd(world);
            var history = replica.Process!.Pump!.History;
            if (history.CompactedTo.Value > oldest && history.Bytes < world.Plan.Coordination!.HistoryBytes / 4)
            {
                world.Violations.Report(
                    nameof(FetchedHistories), $"{replica} has the changes after {history.CompactedTo}, and another one after {oldest}");
            }
        }

        world.RareEvents.HitIf(full.All(static one => one.Process!.Pump!.History.Bytes > 0), RareEvent.HistorySurvivedRollingRestart);
    }

    private static void LetFetchesEnd(SimulatedWorld world)
    {
        var patience = 40 * world.Plan.ElectionTimeout + TimeSpan.FromSeconds(60);
        Converge(world, patience);
        var until = world.Events.Now + LongestSafetyPhase;
        while (world.Replicas.FirstOrDefault(static replica => replica.Process?.Pump?.History.RunningFetch is not null) is { } fetching)
        {
            if (world.Events.Now > until)
            {
                world.Violations.Report(nameof(FetchedHistories), $"{fetching} never stops fetching its watch history");
            }

            Step(world);
        }

        Converge(world, patience);
    }

    private static void LetBacklogsGo(SimulatedWorld world)
    {
        var until = world.Events.Now + (20 * world.Plan.ElectionTimeout) + TimeSpan.FromSeconds(60);
        while (world.Checks.Backlogs.FindNeedless() is { } replica)
        {
            if (world.Events.Now > until)
            {
                world.Violations.Report(nameof(Backlogs), $"{replica} keeps a backlog, although all members have the whole log");
            }

            Step(world);
        }
    }

    // Nobody renews any, and everybody runs: a replica that has started lately counts a whole life anew at most.
    private static void LetLeasesEnd(SimulatedWorld world, TimeSpan ttl)
    {
        var until = world.Events.Now + (1.2 * ttl) + (4 * world.Plan.ElectionTimeout) + TimeSpan.FromSeconds(10);
        while (world.Replicas.FirstOrDefault(replica => replica.HasLeases && IsMember(replica)) is { } late)
        {
            if (world.Events.Now > until)
            {
                world.Violations.Report(nameof(LeaseLives), $"{late} still has a lease of {ttl.TotalSeconds:0.0} s, which nobody renews");
            }

            for (var i = 0; i < 50; i++)
            {
                Step(world);
            }
        }

        Converge(world, 20 * world.Plan.ElectionTimeout + TimeSpan.FromSeconds(30));

        // Who was removed may still run, and hears of nothing.
        bool IsMember(SimulatedReplica replica) => world.Leader?.Pump!.Node.Configuration.Contains(replica.Id) != false;
    }

    private static void Step(SimulatedWorld world)
    {
        if (!world.Events.TryStep())
        {
            world.Violations.Report("Progress", "nothing will ever happen any more");
        }

        world.Violations.ThrowIfAny();
    }
}
