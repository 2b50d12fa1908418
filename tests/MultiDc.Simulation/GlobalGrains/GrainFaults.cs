using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.Simulation.GlobalGrains;

internal enum GrainFault
{
    Kill,
    KillCluster,
    Stop,
    Pause,

    /// <summary>Orleans declares a running silo dead, and activates its grains elsewhere.</summary>
    Evict,
    CutLinks,
    CutStore,

    /// <summary>A cluster reaches neither the store nor the other clusters.</summary>
    Isolate,

    /// <summary>The store's messages are slow, and may then stop altogether.</summary>
    SlowStore,
    LossyStore,
    LaggingWatches,

    /// <summary>Connections to a silo or its cluster fail, from one or all other clusters, often long enough for a withdrawal.</summary>
    Unreachable,
}

/// <summary>Injects the faults of a plan. They overlap, and each ends by itself.</summary>
internal sealed class GrainFaults(GrainWorld world)
{
    public async Task RunAsync()
    {
        List<Task> faults = [];
        await world.Clock.SleepAsync(0, 4_000);
        while (world.Plan.Faults is not [] && world.Now < world.Plan.Length * 0.75)
        {
            if (world.PickSilo() is { } silo)
            {
                faults.Add(InjectAsync(world.Random.Pick(world.Plan.Faults), silo));
            }

            await world.Clock.SleepAsync(1, 6_000);
        }

        await Task.WhenAll(faults);
    }

    public async Task ReplaceAsync(ModelSilo silo, GrainFault how)
    {
        if (silo.IsEnding)
        {
            return;
        }

        silo.IsEnding = true;
        silo.Clock.IsKilled = how == GrainFault.Kill;
        await (how == GrainFault.Stop ? silo.StopAsync() : world.Clock.SleepAsync(1, 4_000));
        silo.Cluster.SetStatus(silo, SiloStatus.Dead);
        if (how == GrainFault.Evict)
        {
            await world.Clock.SleepAsync(1, 4_000);
        }

        silo.Clock.IsKilled = true;
        await world.Clock.SleepAsync(1, 3_000);

        // A restart may be an upgrade or a rollback.
        silo.Cluster.StartSilo(world.Plan.HasVersions ? (ushort)world.Random.Next(1, 3) : silo.Version);
    }

    private async Task InjectAsync(GrainFault fault, ModelSilo silo)
    {
        var length = world.Random.BetweenMilliseconds(200, 9_000);
        var until = world.Now + length;
        var cluster = silo.Cluster.Members.ToList();
        world.Note($"{fault}", silo, length);
        switch (fault)
        {
            case GrainFault.Kill or GrainFault.Stop or GrainFault.Evict:
                await ReplaceAsync(silo, fault);
                return;
            case GrainFault.KillCluster:
                await Task.WhenAll(cluster.ConvertAll(one => ReplaceAsync(one, GrainFault.Kill)));
                return;
            case GrainFault.Unreachable:
                await BreakLinksAsync(silo, 3 * length);
                return;
            case GrainFault.Pause:
                silo.Clock.PausedUntil = until;
                break;
            case GrainFault.CutLinks:
                silo.Cluster.CutUntil = until;
                break;
            case GrainFault.CutStore:
                silo.Store.CutUntil = until;
                break;
            case GrainFault.Isolate:
                silo.Cluster.CutUntil = until;
                cluster.ForEach(one => one.Store.CutUntil = until);
                break;
            case GrainFault.SlowStore:
                cluster.ForEach(one => one.Store.SlowUntil = until);
                break;
            case GrainFault.LossyStore:
                world.Silos.ForEach(one => one.Store.LossyUntil = until);
                break;
            case GrainFault.LaggingWatches:
                cluster.ForEach(one => one.Store.WatchesLagUntil = until + length);
                break;
        }

        if (fault == GrainFault.CutStore && world.Plan.HasCachedReads && world.Random.OneIn(2))
        {
            await PauseBeforeLeaseEndsAsync(silo, until);
        }

        await Task.Delay(length, world.Clock);
        if (fault == GrainFault.SlowStore && world.Random.OneIn(2))
        {
            await InjectAsync(GrainFault.CutStore, silo);
        }
    }

    // Such a silo cannot revoke the permits that it has just renewed.
    private async Task PauseBeforeLeaseEndsAsync(ModelSilo silo, TimeSpan until)
    {
        while (world.Now < until && !silo.IsEnding)
        {
            if (silo.Get<LocalSilo>().Lease?.TimeLeft < TimeSpan.FromMilliseconds(200))
            {
                await InjectAsync(GrainFault.Pause, silo);
                return;
            }

            await world.Clock.SleepAsync(50, 100);
        }
    }

    private async Task BreakLinksAsync(ModelSilo silo, TimeSpan length)
    {
        var caller = world.Random.Pick(world.Clusters);
        var broken = world.Random.PickOf<Func<ModelSilo, ModelSilo, bool>>(
            (_, to) => to == silo,
            (_, to) => to.Cluster == silo.Cluster,
            (from, to) => from.Cluster == caller && to.Cluster == silo.Cluster);
        world.BrokenLinks.Add(broken);
        await Task.Delay(length, world.Clock);
        world.BrokenLinks.Remove(broken);
    }
}
