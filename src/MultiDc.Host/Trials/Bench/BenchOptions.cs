namespace MultiDc.Trials.Bench;

/// <summary>The options of a benchmark.</summary>
internal sealed record BenchOptions
{
    public required Workload Workload { get; init; }

    public required KeyDistribution Distribution { get; init; }

    /// <summary>The number of logical clients. Each has one operation in progress at a time.</summary>
    public required int Clients { get; init; }

    /// <summary>
    /// Start this many operations per second, even if earlier ones have not ended (an open loop). Null: each client starts an operation
    /// when its last one has ended (a closed loop).
    /// </summary>
    public double? Rate { get; init; }

    /// <summary>The number of keys.</summary>
    public required int Keys { get; init; }

    public required int ValueBytes { get; init; }

    /// <summary>How long the workload runs before the measurement.</summary>
    public required TimeSpan WarmUp { get; init; }

    /// <summary>The length of the measurement.</summary>
    public required TimeSpan Duration { get; init; }

    /// <summary>The time limit of an operation.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>The seed of all random choices.</summary>
    public required ulong Seed { get; init; }

    /// <summary>True if the keys are written before the measurement.</summary>
    public required bool Load { get; init; }
}

/// <summary>How keys are chosen.</summary>
internal enum KeyDistribution
{
    /// <summary>All keys are chosen equally often.</summary>
    Uniform,

    /// <summary>A few keys are chosen often, and most rarely, by YCSB's scrambled zipfian generator.</summary>
    Zipfian,
}
