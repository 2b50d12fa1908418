using MultiDc.Simulation.Backups;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Availability;

/// <summary>One seed: clients in every datacenter call at a fixed rate, before, during and after one fault.</summary>
internal static class AvailabilityRun
{
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null)
    {
        TransactionRunResult? result = null;
        OneThreadPool.Run(async () =>
        {
            using var world = new AvailabilityWorld(seed, log);
            log?.WriteLine(world.Plan);
            world.Events.After(world.Plan.End + Patience, () => world.Report("Progress", "the run does not end"));
            await world.RunAsync(RunAsync(world));
            await OneThreadPool.SettleAsync();
            var violation = world.Violations.First ?? world.Violation;
            result = new(seed, violation ?? world.Miss, world.Now, world.Digest.Value, world.Counts)
            {
                World = "availability",
                Plan = $"{world.Plan}",
                IsMiss = violation is null && world.Miss is not null,
            };
        });
        return result!;
    }

    private static async Task RunAsync(AvailabilityWorld world)
    {
        var plan = world.Plan;
        foreach (var feature in plan.Layout.Features.Append($"{plan.Scenario}").Append($"{plan.Fault.Kind}"))
        {
            world.Counts.Hit(feature);
        }

        Application[] clients = [.. plan.Layout.Datacenters.Select((_, site) => new Application(world, site))];
        await world.StartAsync();

        // After an overload, the bottleneck stays. Only the load ends.
        var isOverload = plan.Scenario == Scenario.Overload;
        var end = plan.End + Aftermath + (isOverload ? AvailabilityChecks.Recovery : TimeSpan.Zero);
        var work = clients.Select(client => client.RunAsync(end)).ToList();
        await world.WaitUntilAsync(plan.Start);
        work.Add(new GrayFaultInjector(world).RunAsync(isOverload ? end : plan.End));
        if (isOverload)
        {
            var interval = TimeSpan.FromSeconds(GrayFault.UnitBytes / (3 * plan.Capacity));
            work.Add(clients[0].RepeatAsync(
                interval, plan.End, () => clients[0].PutAsync(CallKind.HeavyPut, world.Data, GrayFault.UnitBytes)));
        }
        else if (plan.Scenario == Scenario.BulkWriters)
        {
            // Together, their open writes occupy a link for about 1.5 s.
            var writers = (int)Math.Ceiling(1.5 * plan.Capacity / Application.BulkBytes);
            work.AddRange(Enumerable.Range(0, writers).Select(_ => clients[0].WriteBulkAsync(plan.End)));
        }

        await Task.WhenAll(work);
        world.Ledger.Check();
        new AvailabilityChecks(world, Array.FindAll(clients, client => client.Site != plan.Fault.Site)).Check();
        Array.ForEach(clients, static client => client.Dispose());
    }
}
