namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What a seed is made of.</summary>
internal sealed record GrainRunPlan
{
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

    /// <summary>Without faults, the checks also demand that calls succeed and that no state is lost from memory.</summary>
    public bool IsCalm => Faults is [];

    public TimeSpan Length => TimeSpan.FromSeconds(IsCalm ? 12 : 20);

    public TimeSpan CallTimeout => TimeSpan.FromSeconds(IsCalm ? 30 : 6);

    public static GrainRunPlan Draw(RunRandom random)
    {
        GrainFault[] faults = random.OneIn(3) ? [] : [.. Enum.GetValues<GrainFault>().Where(_ => random.Chance(0.4))];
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

    public override string ToString() =>
        $"silos {string.Join('+', Silos)}, faults [{string.Join(' ', Faults)}], homes {Homes}, versions {HasVersions}, "
        + $"drains {HasDrains}, switches {HasSwitches}, migrations {HasMigrations}, latency {Latency.TotalMilliseconds} ms";
}

internal enum Homes
{
    None,
    Agreed,

    /// <summary>Each cluster names another home, as during a rollout.</summary>
    Disputed,
}
