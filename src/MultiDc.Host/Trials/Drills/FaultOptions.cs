namespace MultiDc.Trials.Drills;

/// <summary>The options of <c>multidc drill</c> itself.</summary>
/// <param name="Kind">The drill.</param>
/// <param name="Rounds">How often the fault happens.</param>
/// <param name="FaultLength">The length of each fault, or of the whole drill if it has no rounds.</param>
/// <param name="Forget">For a lost Redis: true if it loses its data, and a silo of its datacenter is then restarted three times.</param>
/// <param name="Registers">True if the load is on a keyspace of registers.</param>
/// <param name="Workers">The number of readers in each datacenter that holds data, and also of writers.</param>
/// <param name="Seed">The seed of all random choices.</param>
/// <param name="HistoryFile">The file for the history. Null: do not write it.</param>
internal sealed record FaultOptions(
    DrillKind Kind, int Rounds, TimeSpan FaultLength, bool Forget, bool Registers, int Workers, ulong Seed, string? HistoryFile);

/// <summary>The drills. Their names on the command line are the same in kebab-case.</summary>
internal enum DrillKind
{
    /// <summary>The datacenter that leads most shards is killed and restarted.</summary>
    DcLoss,

    /// <summary>The witness is killed and restarted.</summary>
    WitnessLoss,

    /// <summary>The datacenter that leads most shards is cut off from the others, in both directions.</summary>
    Partition,

    /// <summary>The datacenter that leads most shards can receive but not send.</summary>
    Oneway,

    /// <summary>The silo that leads most shards is paused (SIGSTOP).</summary>
    Pause,

    /// <summary>
    /// The silo that leads most shards is killed, and its data folder deleted. It restarts under its old name, and is refilled.
    /// </summary>
    WipedStore,

    /// <summary>Replicas are activated a second time while they run. This needs silos that were started for it.</summary>
    DoubleActivation,

    /// <summary>Every round trip to the datacenter that leads most shards takes 400 ms longer.</summary>
    SlowLink,

    /// <summary>The Redis of the datacenter that leads most shards is killed while its silos run.</summary>
    RedisLoss,

    /// <summary>The PostgreSQL of the datacenter that leads most shards is killed while its silos run.</summary>
    PostgresLoss,

    /// <summary>All silos are stopped gracefully and started again, one after the other.</summary>
    RollingRestart,

    /// <summary>
    /// Silos join and leave every datacenter. While replicas move, silos are killed and restarted, one after the other.
    /// </summary>
    Grow,

    /// <summary>All certificates are exchanged, and then their CA, while everything runs.</summary>
    NewCa,

    /// <summary>Repeatedly, the datacenter that leads most shards is cut off for 8 s, and then connected for 8 s.</summary>
    Flapping,

    /// <summary>Random faults, one after the other.</summary>
    Chaos,

    /// <summary>No fault. Shows how long a write takes, and whether leaders stay.</summary>
    Quiet,
}
