using MultiDc.OrleansStreams;

namespace MultiDc.Simulation.Streams;

/// <summary>What a seed has drawn. Times and limits are far smaller than the product's defaults, so short runs reach them.</summary>
internal sealed record StreamRunPlan
{
    /// <summary>In earlier seeds, every read returns the newest state.</summary>
    private const ulong FirstSeedWithLaggingReplicas = 200_000;

    // Not cached, because one process activates the planted bugs in turn.
    private static MultiDcStreamOptions Defaults => new();

    public StreamRunPlan(ulong seed, RunRandom random)
    {
        Streams = random.Next(1, 4);
        Steps = random.Next(20, 80);
        Pause = TimeSpan.FromMilliseconds(random.PickOf(30, 200, 600));
        Latency = TimeSpan.FromMilliseconds(random.PickOf(2, 20, 80));
        CallTimeout = TimeSpan.FromSeconds(random.PickOf(2, 5, 10));
        IsCalm = random.OneIn(5);
        HasRestore = !IsCalm && random.OneIn(4);
        HasWrongClocks = random.OneIn(3);
        HasZombies = random.OneIn(2);
        HasPoison = random.OneIn(2);
        HasFencedStates = !random.OneIn(4);
        RewindsOnActivation = random.OneIn(3);
        Retention = TimeSpan.FromSeconds(random.PickOf(0, 2, 8, 3_600));
        AbsentSubscriberRetention = random.OneIn(3) ? TimeSpan.FromSeconds(4) : null;
        MaxBacklogBytes = random.PickOf(100, 400, 1_000_000);
        BufferBytes = random.PickOf(1_500, 1_000_000, 1_000_000);
        WaitForAbsentSubscribers = !random.OneIn(3);
        ParkPoisonEvents = !random.OneIn(3);
        IdleTimeout = TimeSpan.FromMilliseconds(random.PickOf(0, 500, 5_000));
        ScanPeriod = TimeSpan.FromSeconds(random.PickOf(5, 30));
        ReplicaLag = TimeSpan.FromMilliseconds(seed < FirstSeedWithLaggingReplicas ? 0 : random.PickOf(30, 300, 3_000, 60_000));
    }

    /// <summary>A grain forwards the events of each stream to the next one, through its outbox.</summary>
    public int Streams { get; init; }

    public int Steps { get; }

    public TimeSpan Pause { get; }

    public TimeSpan Latency { get; }

    public TimeSpan CallTimeout { get; init; }

    /// <summary>True if processes, the network and the store never fail.</summary>
    public bool IsCalm { get; init; }

    public bool HasRestore { get; }

    public bool HasWrongClocks { get; }

    /// <summary>True if a former owner continues to write and deliver for some seconds after the end of its lease.</summary>
    public bool HasZombies { get; }

    public bool HasPoison { get; init; }

    /// <summary>False if only ETags protect the states, as for grains that are not global.</summary>
    public bool HasFencedStates { get; init; }

    public bool RewindsOnActivation { get; init; }

    public TimeSpan Retention { get; }

    /// <summary>Null leaves the option unset.</summary>
    public TimeSpan? AbsentSubscriberRetention { get; }

    public long MaxBacklogBytes { get; init; }

    public long BufferBytes { get; init; }

    public bool WaitForAbsentSubscribers { get; }

    public bool ParkPoisonEvents { get; }

    public TimeSpan IdleTimeout { get; init; }

    public TimeSpan ScanPeriod { get; init; }

    /// <inheritdoc cref="GlobalGrains.ModelWorld.ReplicaLag"/>
    public TimeSpan ReplicaLag { get; }

    /// <summary>What decides over waiting and loss comes from the product's defaults, unless the plan opts out.</summary>
    public MultiDcStreamOptions ToOptions(TimeProvider time, Func<Guid> newId) => new()
    {
        Application = GlobalGrains.GrainWorld.Application,
        Retention = Retention,
        AbsentSubscriberRetention = AbsentSubscriberRetention ?? Defaults.AbsentSubscriberRetention,
        MaxBacklogBytes = MaxBacklogBytes,
        BufferBytes = BufferBytes,
        WaitForAbsentSubscribers = WaitForAbsentSubscribers && Defaults.WaitForAbsentSubscribers,
        ParkPoisonEvents = ParkPoisonEvents || Defaults.ParkPoisonEvents,
        IdleTimeout = IdleTimeout,
        ScanPeriod = ScanPeriod,
        PoisonTimeout = TimeSpan.FromMilliseconds(150),
        AbsenceTimeout = TimeSpan.FromSeconds(1),
        ClientTimeout = TimeSpan.FromSeconds(8),
        Time = time,
        NewId = newId,
    };
}
