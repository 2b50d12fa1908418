using MultiDc.Linearizability;
using MultiDc.Simulation.Transactions;
using static MultiDc.Simulation.Transactions.TransactionRun;

namespace MultiDc.Simulation.Splits;

/// <summary>One seed: a split under clients and faults. Without them it must end. Then the histories are checked.</summary>
internal static class SplitRun
{
    private static readonly TimeSpan LongestFaults = TimeSpan.FromSeconds(25);

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null) =>
        TransactionRun.Go(
            "splits", seed, log,
            () => new SplitWorld(new(seed), log, splitsAgain: seed % 7 == 0) { UsesFollowers = ShardWorld.HasFollowers(seed) },
            static world => Go(world, []));

    /// <summary>Runs a world with further clients, which end after the faults.</summary>
    public static void Go(SplitWorld world, IEnumerable<Func<Task>> furtherClients)
    {
        world.Faults.Begin();
        world.Events.After(world.Random.BetweenMilliseconds(0, 3_000), () =>
        {
            world.BeginSplit();
            new DriverProcess(world, 0).Start();
            new DriverProcess(world, 1).Start();
        });
        var clients = Enumerable.Range(0, world.Plan.Clients + 1).Select(number => new SplitClient(world, number)).ToArray();
        Task[] working =
        [
            .. clients.Select(client => world.WatchAsync(client.WorkAsync)),
            .. Enumerable.Range(clients.Length, 2).Select(number => world.WatchAsync(new SplitClient(world, number).HoldAsync)),
            .. furtherClients.Select(world.WatchAsync),
        ];
        RunUntil(world, "Progress", () => world.IsOver || world.Events.Now > LongestFaults ? null : "the faults go on");
        world.Counts.Hit(world.IsOver ? "EndedUnderFaults" : "EndedAfterFaults");
        world.Events.After(TimeSpan.FromSeconds(2), world.Faults.Stop);
        RunUntil(world, "Progress", () => Array.TrueForAll(working, static work => work.IsCompleted) ? null : "a client still waits");
        RunUntil(world, "Progress", () => world.IsOver && world.Events.Now > world.Faults.OverAt ? null : "the split does not end");
        RunUntil(world, "NothingLeft", world.Ledger.DescribeRemains);

        var finishing = world.WatchAsync(clients[0].FinishAsync);
        RunUntil(world, "Progress", () => finishing.IsCompleted ? null : "the last client is not served");
        if (TransactionChecker.Check(world.History) is [var anomaly, ..])
        {
            world.Violations.Report(nameof(TransactionChecker), anomaly.ToString());
        }

        if (LinearizabilityChecker.Check(world.Operations) is not Linearizable and var verdict)
        {
            world.Violations.Report(nameof(LinearizabilityChecker), verdict.Explain());
        }
    }
}
