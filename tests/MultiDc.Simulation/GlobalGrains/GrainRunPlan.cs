namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What a seed is made of.</summary>
internal sealed record GrainRunPlan
{
    /// <summary>Earlier seeds run without link monitoring, so that the recorded ones keep their meaning.</summary>
    private const ulong FirstSeedWithLinkMonitoring = 100_000;

    /// <summary>In earlier seeds, every read returns the newest state.</summary>
    private const ulong FirstSeedWithLaggingReplicas = 200_000;

    /// <summary>Earlier seeds have no cached reads, and their grains do not follow their callers.</summary>
    private const ulong FirstSeedWithCachedReads = 300_000;

    /// <summary>In earlier seeds, no method runs for longer than its caller waits, except in a partition.</summary>
    private const ulong FirstSeedWithSlowMethods = 400_000;

    /// <summary>In earlier seeds, grains follow their callers whatever they lose, and there is no <see cref="ReaderRun"/>.</summary>
    private const ulong FirstSeedWithSafeMoves = 400_000;

    /// <summary>In earlier seeds, all silos have the same global types.</summary>
    private const ulong FirstSeedWithRollouts = 400_000;

    /// <summary>In earlier seeds, no silo declares another one dead.</summary>
    private const ulong FirstSeedWithEvictions = 500_000;

    /// <summary>The number of silos in each cluster.</summary>
    public required int[] Silos { get; init; }

    public required GrainFault[] Faults { get; init; }

    public required Homes Homes { get; init; }

    /// <summary>True if the first cluster has a newer version of the interface than the others.</summary>
    public required bool HasVersions { get; init; }

    public required bool HasDrains { get; init; }

    public required bool HasSwitches { get; init; }

    public required bool HasMigrations { get; init; }

    /// <summary>The longest delay of a message between datacenters, without faults.</summary>
    public required TimeSpan Latency { get; init; }

    /// <inheritdoc cref="ModelWorld.ReplicaLag"/>
    public TimeSpan ReplicaLag { get; init; }

    /// <summary>The clusters from this number on do not monitor their links, as with AvoidUnreachableSilos off.</summary>
    public int MonitoringClusters { get; init; }

    /// <summary>If set, the run has this one long fault instead of random ones. See <see cref="PartitionRun"/>.</summary>
    public Partition? Partition { get; init; }

    /// <summary>If set, the run has this one fault instead of random ones. See <see cref="LossRun"/>.</summary>
    public Loss? Loss { get; init; }

    public bool HasCachedReads { get; init; }

    /// <summary>If true, some methods outlast the timeout of their call, but not that of a deactivation.</summary>
    public bool HasSlowMethods { get; init; }

    /// <summary>If true, the calls are those of <see cref="FollowRun"/>.</summary>
    public bool FollowsCallers { get; init; }

    /// <summary>If true, only grains that lose nothing follow their callers.</summary>
    public bool MovesWithoutLoss { get; init; }

    /// <summary>If true, the calls are those of <see cref="ReaderRun"/>.</summary>
    public bool HasSteadyReader { get; init; }

    /// <summary>If set, a deployment changes whether a type is global. See <see cref="RolloutRun"/>.</summary>
    public Rollout? Rollout { get; init; }

    /// <summary>Without faults, the checks also demand that calls succeed and that no state is lost from memory.</summary>
    public bool IsCalm => Faults is [] && Partition is null && Rollout is null && Loss is null;

    public TimeSpan Length => TimeSpan.FromSeconds(Faults is [] && Rollout is null ? 12 : 20) * (FollowsCallers && !IsCalm ? 2 : 1);

    public TimeSpan CallTimeout => TimeSpan.FromSeconds(IsCalm ? 30 : 6);

    public static GrainRunPlan Draw(ulong seed, RunRandom random)
    {
        var plan = DrawWithoutMonitoring(random);
        if (seed < FirstSeedWithLinkMonitoring)
        {
            return plan;
        }

        if (seed >= FirstSeedWithLaggingReplicas)
        {
            plan = plan with { ReplicaLag = TimeSpan.FromMilliseconds(random.PickOf(30, 300, 3_000, 60_000)) };
        }

        if (seed >= FirstSeedWithEvictions && seed % 7 == 0)
        {
            return plan.WithLoss(random.Pick(Enum.GetValues<Loss>()), random);
        }

        if (seed >= FirstSeedWithRollouts && random.OneIn(5))
        {
            return plan with
            {
                Rollout = random.OneIn(3) ? GlobalGrains.Rollout.ToClusterGrain : GlobalGrains.Rollout.ToGlobal,
                MonitoringClusters = plan.Silos.Length,
            };
        }

        if (seed >= FirstSeedWithCachedReads)
        {
            plan = plan with { HasCachedReads = !random.OneIn(3) };
            if (random.OneIn(8))
            {
                return plan.WithFollowing() with { MovesWithoutLoss = seed >= FirstSeedWithSafeMoves && !random.OneIn(4) };
            }
        }

        if (seed >= FirstSeedWithSafeMoves && random.OneIn(12))
        {
            return (plan with { Faults = [] }).WithFollowing() with { MovesWithoutLoss = true, HasSteadyReader = true };
        }

        if (random.OneIn(3))
        {
            return plan.WithPartition(random.Pick(Enum.GetValues<Partition>()), random);
        }

        return plan with
        {
            MonitoringClusters = random.OneIn(8) ? plan.Silos.Length - 1 : plan.Silos.Length,
            Faults = plan.IsCalm ? [] : [.. plan.Faults, GrainFault.Unreachable],
            HasSlowMethods = seed >= FirstSeedWithSlowMethods && seed % 2 == 0 && !plan.IsCalm,
        };
    }

    public bool MonitorsLinks(int cluster) => cluster < MonitoringClusters;

    public override string ToString() =>
        $"silos {string.Join('+', Silos)}, faults [{string.Join(' ', Faults)}], homes {Homes}, versions {HasVersions}, "
        + $"drains {HasDrains}, switches {HasSwitches}, migrations {HasMigrations}, latency {Latency.TotalMilliseconds} ms, "
        + $"monitoring clusters {MonitoringClusters}, partition {Partition}, replica lag {ReplicaLag.TotalMilliseconds} ms, "
        + $"cached reads {HasCachedReads}, following {FollowsCallers}, without loss {MovesWithoutLoss}, "
        + $"steady reader {HasSteadyReader}, slow methods {HasSlowMethods}, rollout {Rollout}, loss {Loss}";

    private static GrainRunPlan DrawWithoutMonitoring(RunRandom random)
    {
        var possible = Enum.GetValues<GrainFault>().Except([GrainFault.Unreachable]);
        GrainFault[] faults = random.OneIn(3) ? [] : [.. possible.Where(_ => random.Chance(0.4))];
        var hasVersions = random.OneIn(4);
        return new()
        {
            Silos = random.PickOf<int[]>([1, 1], [2, 1], [1, 2], [2, 2], [3, 1], [1, 1, 1], [2, 1, 2]),
            Faults = faults,
            Homes = random.PickOf(Homes.None, Homes.None, Homes.Agreed, faults is [] ? Homes.Agreed : Homes.Disputed),
            HasVersions = hasVersions,

            // Calls rightly fail while the only cluster with their version is drained.
            HasDrains = random.OneIn(2) && !(hasVersions && faults is []),
            HasSwitches = random.OneIn(2),
            HasMigrations = random.OneIn(2),
            Latency = TimeSpan.FromMilliseconds(random.PickOf(2, 10, 25)),
        };
    }

    private GrainRunPlan WithFollowing() => this with
    {
        FollowsCallers = true,
        MonitoringClusters = Silos.Length,
        Homes = Homes.None,
        HasVersions = HasVersions && !IsCalm,
        HasDrains = HasDrains && !IsCalm,
        HasSwitches = HasSwitches && !IsCalm,
        HasCachedReads = HasCachedReads && !IsCalm,
    };

    private GrainRunPlan WithLoss(Loss loss, RunRandom random) => this with
    {
        Loss = loss,
        Silos = [random.Next(2, 5), 1],
        MonitoringClusters = 2,
        Faults = [],
        HasVersions = false,
        HasDrains = false,
        HasSwitches = false,
    };

    private GrainRunPlan WithPartition(Partition partition, RunRandom random)
    {
        var silos = PartitionRun.DrawSilos(partition, random);
        return this with
        {
            Partition = partition,
            Silos = silos,
            MonitoringClusters = partition == GlobalGrains.Partition.InboundBesideOldSilos ? silos.Length - 1 : silos.Length,
            Faults = [],
            Homes = Homes == Homes.None ? Homes.None : Homes.Agreed,
            HasVersions = false,
            HasDrains = false,
            HasSwitches = false,
        };
    }
}

internal enum Homes
{
    None,
    Agreed,

    /// <summary>Each cluster names another home, as during a rollout.</summary>
    Disputed,
}
