using MultiDc.Linearizability;

namespace MultiDc.Simulation.Registers;

/// <summary>What a run of registers has shown.</summary>
/// <param name="Seed">The run.</param>
/// <param name="Violation">Null if there was none.</param>
/// <param name="Time">The virtual time at its end.</param>
/// <param name="Counts">How often each <see cref="RegisterEvent"/> has happened.</param>
internal sealed record RegisterResult(ulong Seed, SafetyViolationException? Violation, TimeSpan Time, long[] Counts)
{
    public string DescribeViolation() =>
        $"VIOLATION in seed {Seed} after {Time.TotalSeconds:0.000} s: {Violation?.Message}\n"
        + $"replay: dotnet run -c Release --project tests/MultiDc.Simulation -- registers run --seed {Seed} --verbose";
}

/// <summary>One seed: operations under faults, then operations that must succeed, then the checks of the whole history.</summary>
internal static class RegisterRun
{
    private const int CalmOperationsOfClient = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static RegisterResult Go(ulong seed, TextWriter? log = null)
    {
        RunRandom random = new(seed);
        var plan = RegisterPlan.Of(random);
        var roundTrips = Enumerable.Range(0, RegisterPlan.Datacenters * RegisterPlan.Datacenters)
            .Select(_ => random.BetweenMilliseconds(0.5, random.PickOf(5, 40))).ToArray();
        log?.WriteLine(plan);
        using RegisterWorld world = new(
            plan, random, (from, to) => roundTrips[(from * RegisterPlan.Datacenters) + to] / (from == to ? 10 : 1), log);
        try
        {
            var clients = Enumerable.Range(0, RegisterPlan.Proposers * plan.ClientsOfProposer)
                .Select(id => new RegisterClient(world, world.Proposers[id % RegisterPlan.Proposers], id)).ToArray();
            RunWithFaults(world, clients);
            RunCalmly(world, clients);
            world.Counter.Check();
            if (LinearizabilityChecker.Check(world.History) is not Linearizable and var verdict)
            {
                world.Violations.Report(nameof(LinearizableHistory), verdict.Explain());
            }

            return new(seed, null, world.Events.Now, world.Counts);
        }
        catch (SafetyViolationException violation)
        {
            return new(seed, violation, world.Events.Now, world.Counts);
        }
    }

    private static void RunWithFaults(RegisterWorld world, RegisterClient[] clients)
    {
        var (plan, random, left, working) = (world.Plan, world.Random, world.Plan.Operations, clients.Length);
        RegisterFaults faults = new(world);
        faults.Begin();
        Array.ForEach(clients, Next);
        world.RunUntil(() => left <= 0);
        world.HasFaults = false;
        world.RunUntil(() => faults.AreOver && working == 0);

        void Next(RegisterClient client) => world.Events.After(random.Around(plan.MeanThinkTime), () =>
        {
            if (left-- <= 0)
            {
                working--;
                return;
            }

            if (plan.HasManyProposers)
            {
                client.Proposer.Restart(keepsNumber: false);
            }

            var key = random.Chance(plan.CounterShare) ? RegisterWorld.CounterKey : RegisterWorld.TextKey;
            var timeout = random.Chance(plan.ImpatientShare) ? random.BetweenMilliseconds(0, 60) : Patience;
            client.Begin(key, random.Chance(plan.ReadShare), timeout, () => Next(client));
        });
    }

    // All clients raise the counter at once. Then one reads both keys.
    private static void RunCalmly(RegisterWorld world, RegisterClient[] clients)
    {
        world.Say("the faults are over");
        if (world.Plan.HasTwins)
        {
            Array.ForEach(world.Proposers, static proposer => proposer.Restart(keepsNumber: false));
        }

        for (var round = 0; round < CalmOperationsOfClient; round++)
        {
            Require(clients, RegisterWorld.CounterKey, isRead: false);
        }

        Require(clients[..1], RegisterWorld.TextKey, isRead: true);
        Require(clients[..1], RegisterWorld.CounterKey, isRead: true);

        void Require(RegisterClient[] some, int key, bool isRead)
        {
            var open = some.Length;
            Array.ForEach(some, client => client.Begin(key, isRead, Patience, () => open--));
            world.RunUntil(() => open == 0);
            if (Array.Find(some, static client => client.Failure is not null) is { } failed)
            {
                world.Violations.Report("Progress", $"an operation has failed after the faults: {failed.Failure}");
            }
        }
    }
}
