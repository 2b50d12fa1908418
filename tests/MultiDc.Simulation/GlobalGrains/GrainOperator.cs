using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Drains clusters and switches types, with the code behind <c>multidc grains</c>.</summary>
internal sealed class GrainOperator(GrainWorld world)
{
    private readonly ApplicationOrders orders =
        new(new StoreConnection(world, world.Clock).Keyspace("default"), GrainWorld.Application, world.Clock);

    private string? turnedOff;

    private GlobalSettings Settings => world.Store.Settings;

    /// <summary>At its end, all clusters are open and all types are on.</summary>
    /// <param name="rollout">The operator leaves the last orders in place until it has ended.</param>
    public async Task RunAsync(Task? rollout = null)
    {
        var plan = world.Plan;
        await world.Clock.SleepAsync(1, 5_000);
        while (world.Now < plan.Length)
        {
            if (plan.HasDrains && (!plan.HasSwitches || world.Random.OneIn(2)))
            {
                await (Settings.Drained is [] ? DrainAsync(world.Random.Pick(world.Clusters)) : OpenAsync());
            }
            else if (plan.HasSwitches)
            {
                await (Settings.OffByOperator is [] ? TurnOffAsync() : TurnOnAsync());
            }

            await world.Clock.SleepAsync(plan.IsCalm ? 1_000 : 1, 5_000);
            CheckLastOrder();
        }

        await (rollout ?? Task.CompletedTask);
        CheckLastOrder();
        while (Settings is not { Drained: [], OffByOperator: [] })
        {
            await (Settings.Drained is [] ? TurnOnAsync() : OpenAsync());
            await world.Clock.SleepAsync(1_000, 2_000);
        }
    }

    public async Task DrainAsync(ModelCluster cluster)
    {
        if (await TryAsync("Drained", orders.DrainAsync(cluster.Name, CancellationToken.None)))
        {
            world.Ledger.Drained = cluster;
        }
    }

    public Task OpenAsync()
    {
        world.Ledger.Drained = null;
        return TryAsync("Opened", orders.OpenAsync(Settings.Drained[0], CancellationToken.None));
    }

    private void CheckLastOrder()
    {
        if (turnedOff is not null && !Settings.IsOffByOperator(turnedOff))
        {
            world.Report("OrdersStay", $"the operator has turned '{turnedOff}' off, but global grains are {Settings.DescribeMode()}");
        }
    }

    private async Task TurnOffAsync()
    {
        // While all types are off, the silos have nothing to switch.
        string[] types = world.Random.OneIn(world.Plan.Rollout is null ? 2 : 8) ? [] : [world.Random.Pick(GrainWorld.Types)];
        turnedOff = await TryAsync("TurnedOff", orders.TurnOffAsync(types, default)) ? types.FirstOrDefault() : null;
    }

    private Task<bool> TurnOnAsync()
    {
        turnedOff = null;
        return TryAsync("TurnedOn", orders.TurnOnAsync([.. world.Clusters.Select(static one => one.Name)], default));
    }

    private async Task<bool> TryAsync(string outcome, Task order)
    {
        try
        {
            await order;
            world.Note(outcome);
            return true;
        }
        catch (MultiDcRejectedException refusal) when (!world.Plan.IsCalm)
        {
            world.Note("OrderRefused", refusal.Message);
            return false;
        }
    }
}
