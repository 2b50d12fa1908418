using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Which connections fail. The fault is in the first cluster, and all silos still reach the store.</summary>
internal enum Partition
{
    Inbound,
    InboundOfOneSilo,
    InboundBesideDeadCluster,
    InboundBesideOldSilos,
    BothDirections,
    Outbound,
    OutboundOfOneSilo,
    OneLink,
    AllLinks,
}

/// <summary>Injects one long partition, and checks which silos give up their grains, how soon, and for how long.</summary>
internal sealed class PartitionRun(GrainWorld world, Partition partition)
{
    private static readonly TimeSpan FailoverLimit = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(2);

    private ModelCluster Faulty => world.Clusters[0];

    private ModelSilo[] Running => [.. world.Clusters.SelectMany(static cluster => cluster.Members)];

    public static int[] DrawSilos(Partition partition, RunRandom random)
    {
        var first = partition is Partition.InboundOfOneSilo or Partition.OutboundOfOneSilo ? 2 : random.Next(1, 3);
        var needsThird = partition is Partition.InboundBesideDeadCluster or Partition.BothDirections or Partition.Outbound
            or Partition.OneLink;
        return needsThird || random.OneIn(2) ? [first, random.Next(1, 3), 1] : [first, random.Next(1, 3)];
    }

    public async Task RunAsync()
    {
        world.Silos.ForEach(silo => silo.Clock.WallClockError = TimeSpan.FromHours(world.Random.Next(-48, 48)));
        await world.Clock.SleepAsync(3_000, 6_000);
        world.Note($"{partition}");
        world.BrokenLinks.Add(IsBroken);
        CheckHealthySilos();
        AddComplications();

        await Task.Delay(FailoverLimit - CallLimit, world.Clock);
        await RequireAnswersAsync();
        world.Ledger.IsAbandoned = MustWithdraw;
        if (MustWithdraw(world.Silos[0]))
        {
            await TemptGrainsBackAsync();
        }

        world.BrokenLinks.Clear();
        await Task.Delay(TimeSpan.FromSeconds(15), world.Clock);
        await RequireReturnAsync();
    }

    private static bool HasWithdrawn(ModelSilo silo) => silo.Get<LocalSilo>().State.Links?.WithdrawnIn is not null;

    private static void Kill(ModelCluster cluster)
    {
        foreach (var silo in cluster.Members.ToArray())
        {
            silo.Clock.IsKilled = true;
            cluster.SetStatus(silo, SiloStatus.Dead);
        }
    }

    private bool IsBroken(ModelSilo from, ModelSilo to) => partition switch
    {
        Partition.InboundOfOneSilo => to == world.Silos[0],
        Partition.BothDirections => to.Cluster == Faulty || from.Cluster == Faulty,
        Partition.Outbound => from.Cluster == Faulty,
        Partition.OutboundOfOneSilo => from == world.Silos[0],
        Partition.OneLink => from.Cluster != world.Clusters[2] && to.Cluster != world.Clusters[2],
        Partition.AllLinks => true,
        _ => to.Cluster == Faulty,
    };

    private bool MustWithdraw(ModelSilo silo) => partition switch
    {
        Partition.InboundOfOneSilo => silo == world.Silos[0],
        Partition.Inbound or Partition.InboundBesideDeadCluster or Partition.BothDirections => silo.Cluster == Faulty,
        _ => false,
    };

    private bool MustBeServed(ModelSilo caller) => partition switch
    {
        Partition.BothDirections => caller.Cluster != Faulty,

        // Grains rightly stay where some cannot be reached, so their calls to each other can hold up any caller.
        Partition.AllLinks or Partition.InboundBesideOldSilos or Partition.Outbound => false,
        _ => true,
    };

    private void CheckHealthySilos()
    {
        if (Array.Find(Running, silo => HasWithdrawn(silo) && !MustWithdraw(silo)) is { } healthy)
        {
            world.Report("HealthySilosStay", $"{healthy} has withdrawn");
        }

        world.Events.After(TimeSpan.FromSeconds(1), CheckHealthySilos);
    }

    private void AddComplications()
    {
        if (partition == Partition.InboundBesideDeadCluster)
        {
            world.Events.After(world.Random.BetweenMilliseconds(0, 2_000), () => Kill(world.Clusters[2]));
        }

        foreach (var silo in Running.Where(MustWithdraw))
        {
            if (world.Random.OneIn(3))
            {
                silo.GrainsHangUntil = world.Now + TimeSpan.FromSeconds(5);
            }

            // This loses the releases of some claims.
            if (world.Random.OneIn(3))
            {
                world.Events.After(
                    world.Random.BetweenMilliseconds(0, 10_000), () => silo.Store.RejectsWritesUntil = world.Now + TimeSpan.FromSeconds(1));
            }
        }
    }

    private async Task TemptGrainsBackAsync()
    {
        if (world.Random.OneIn(3))
        {
            world.Note("Relapse");
            world.BrokenLinks.Clear();
            await world.Clock.SleepAsync(1_000, 15_000);
            world.BrokenLinks.Add(IsBroken);
            await world.Clock.SleepAsync(6_000, 7_000);
        }

        var restarts = partition != Partition.InboundOfOneSilo && world.Random.OneIn(3);
        if (restarts)
        {
            world.Note("RestartWhileUnreachable");
            Kill(Faulty);
            await world.Clock.SleepAsync(1, 15_000);
            Faulty.StartSilo(version: 0);
        }

        // The unreachable silo is the first to call grains that have no owner.
        await CallAllAsync(world.Clusters[1].Members[0], GrainMethod.Deactivate).FailureAsync();
        await world.Clock.SleepAsync(500, 1_000);
        await CallAllAsync(Faulty.Members[0], GrainMethod.Read).FailureAsync();
        await RequireAnswersAsync();

        // A new process has no probation, so it may own grains as soon as the fault ends.
        if (restarts)
        {
            world.Ledger.IsAbandoned = static _ => false;
        }
    }

    private async Task RequireAnswersAsync()
    {
        var calls = Task.WhenAll(Running.Where(MustBeServed).Select(silo => CallAllAsync(silo, GrainMethod.Read)));
        if (await calls.WaitAsync(CallLimit, world.Clock).FailureAsync() is { } failure)
        {
            world.Report("GrainsAnswerAgain", $"after the {FailoverLimit.TotalSeconds} s for a failover, a call fails: {failure.Message}");
        }
    }

    private async Task RequireReturnAsync()
    {
        await RequireAnswersAsync();
        world.Ledger.IsAbandoned = static _ => false;
        var limit = world.Now + TimeSpan.FromSeconds(30);
        while (Array.Find(Running, HasWithdrawn) is { } silo)
        {
            if (world.Now > limit)
            {
                world.Report("SilosReturn", $"45 s after the partition, {silo} is still withdrawn");
            }

            await world.Clock.SleepAsync(500, 1_000);
        }
    }

    private Task CallAllAsync(ModelSilo caller, GrainMethod method) =>
        Task.WhenAll(GrainWorld.Grains.Select(grain => caller.CallAsync(new(world.NextNumber(), grain, method))));
}
