using MultiDc.Simulation.Backups;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>One seed: the product's global grains run under calls, orders and faults. Then each silo must reach each grain.</summary>
internal static class GrainRun
{
    // Several deactivations in a row may each use up Orleans' limit of 30 s.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null)
    {
        var world = new GrainWorld(seed, log);
        log?.WriteLine(world.Plan);
        OneThreadPool.Run(() => world.RunAsync(RunAsync(world)));
        return new(seed, world.Violation, world.Now, world.Digest.Value, world.Counts) { World = "grains" };
    }

    private static async Task RunAsync(GrainWorld world)
    {
        StartSilos(world);
        if (world.Plan.IsCalm)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), world.Clock);
        }

        var workload = new GrainWorkload(world);
        var calls = world.Plan switch
        {
            { HasSteadyReader: true } => new ReaderRun(world).RunAsync(),
            { FollowsCallers: true } => new FollowRun(world).RunAsync(),
            _ => workload.RunAsync(),
        };
        var work = Task.WhenAll(calls, DisturbAsync(world), world.CachedReads.RunAsync());
        await RequireAsync(world, work, "a call, an order or the stop of a silo has not ended");
        await RequireAsync(world, Task.WhenAll(GrainWorld.Grains.Select(workload.WriteFromAllSilosAsync)), "a silo cannot reach a grain");

        var limit = world.Now + Patience;
        while (world.Ledger.MissingOneWayCall is { } missing)
        {
            if (world.Now > limit)
            {
                world.Report("OneWayArrives", $"without any fault, {missing} was lost");
            }

            await world.Clock.SleepAsync(100, 200);
        }

        world.Ledger.CheckWrites();
    }

    private static Task DisturbAsync(GrainWorld world) => world.Plan switch
    {
        { Partition: { } partition } => new PartitionRun(world, partition).RunAsync(),
        { Loss: { } loss } => new LossRun(world, loss).RunAsync(),
        { Rollout: { } rollout } =>
            Task.WhenAll(new GrainFaults(world).RunAsync(), new GrainOperator(world).RunAsync(new RolloutRun(world, rollout).RunAsync())),
        { FollowsCallers: true, IsCalm: true } => Task.CompletedTask,
        _ => Task.WhenAll(new GrainFaults(world).RunAsync(), new GrainOperator(world).RunAsync()),
    };

    private static void StartSilos(GrainWorld world)
    {
        foreach (var cluster in world.Clusters)
        {
            cluster.HasCopies = world.Plan.Rollout == Rollout.ToGlobal;
            var version = cluster.Number == 0 ? 2 : 1;
            for (var i = 0; i < world.Plan.Silos[cluster.Number]; i++)
            {
                cluster.StartSilo((ushort)(world.Plan.HasVersions ? version : 0));
            }
        }
    }

    private static Task RequireAsync(GrainWorld world, Task work, string otherwise)
    {
        world.Events.After(world.Plan.FollowsCallers ? 3 * Patience : Patience, () =>
        {
            if (!work.IsCompleted)
            {
                world.Report("Progress", $"long after the last fault, {otherwise}");
            }
        });
        return work;
    }
}
