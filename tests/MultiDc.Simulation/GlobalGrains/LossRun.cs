namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What happens to the first cluster, or to its first silo.</summary>
internal enum Loss
{
    KilledSilo,
    FrozenSilo,

    /// <summary>The silo reaches neither the store nor its cluster.</summary>
    IsolatedSilo,
    SiloWithoutStore,
    StoreOutage,
    SlowStoreForAll,

    /// <summary>Two halves of the cluster reach the store, but not each other.</summary>
    Halves,
    HalvesInStoreOutage,
}

/// <summary>Injects one fault into a cluster with several silos, and checks which silos the others declare dead, and how soon.</summary>
internal sealed class LossRun(GrainWorld world, Loss loss)
{
    private static readonly TimeSpan EvictionLimit = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Length = TimeSpan.FromSeconds(12);

    private ModelCluster Faulty => world.Clusters[0];

    private ModelSilo First => world.Silos[0];

    private bool IsFirstLost => loss is Loss.KilledSilo or Loss.FrozenSilo or Loss.IsolatedSilo;

    public async Task RunAsync()
    {
        world.Silos.ForEach(silo => silo.Clock.WallClockError = TimeSpan.FromHours(world.Random.Next(-48, 48)));
        Faulty.OnEviction = CheckEviction;
        await world.Clock.SleepAsync(7_000, 9_000);
        world.Note($"{loss}");
        Inject(world.Now + Length);
        await Task.Delay(EvictionLimit, world.Clock);
        if (IsFirstLost && First.Status != SiloStatus.Dead)
        {
            world.Report("LostSiloIsEvicted", $"{EvictionLimit.TotalSeconds} s after its loss, {First} is still a member");
        }

        await Task.Delay(2 * Length, world.Clock);
    }

    private void Inject(TimeSpan until)
    {
        if (loss is Loss.Halves or Loss.HalvesInStoreOutage)
        {
            Faulty.IsCut = static (from, to) => from.Address.Generation % 2 != to.Address.Generation % 2;
        }

        switch (loss)
        {
            case Loss.KilledSilo:
                First.Clock.IsKilled = true;
                break;
            case Loss.FrozenSilo:
                First.Clock.PausedUntil = until;
                break;
            case Loss.IsolatedSilo:
                Faulty.IsCut = (from, to) => from == First || to == First;
                First.Store.CutUntil = until;
                break;
            case Loss.SiloWithoutStore:
                First.Store.CutUntil = until;
                break;
            case Loss.StoreOutage or Loss.HalvesInStoreOutage:
                world.Silos.ForEach(silo => silo.Store.CutUntil = until + world.Random.BetweenMilliseconds(0, 2_000));
                break;
            case Loss.SlowStoreForAll:
                world.Silos.ForEach(silo => silo.Store.SlowUntil = silo.Store.LossyUntil = until);
                break;
        }
    }

    private void CheckEviction(ModelSilo silo)
    {
        if (silo != First || !IsFirstLost)
        {
            world.Report("OnlyLostSilosAreEvicted", $"{silo} was declared dead");
        }

        if (silo.Status != SiloStatus.Dead)
        {
            Faulty.SetStatus(silo, SiloStatus.Dead);
            world.Events.After(world.Random.BetweenMilliseconds(0, 10_000), () => silo.Clock.IsKilled = true);
        }
    }
}
