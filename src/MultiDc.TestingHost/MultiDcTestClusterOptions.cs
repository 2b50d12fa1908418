using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Server.Hosting;
using MultiDc.Storage;

namespace MultiDc.TestingHost;

/// <summary>Who shares a store.</summary>
internal enum TestStores
{
    /// <summary>Every silo has a disk of its own, as with the embedded store.</summary>
    PerSilo,

    /// <summary>The silos of a datacenter share one disk, as with a database in each datacenter.</summary>
    PerDatacenter,
}

/// <summary>What a <see cref="MultiDcTestCluster"/> looks like.</summary>
public sealed record MultiDcTestClusterOptions
{
    /// <summary>The datacenters. Default: <c>dc1</c>, <c>dc2</c> and <c>dc3</c>.</summary>
    public IReadOnlyList<string> Datacenters { get; init; } = ["dc1", "dc2", "dc3"];

    /// <summary>Those of them that are witnesses. Default: none.</summary>
    public IReadOnlyList<string> Witnesses { get; init; } = [];

    /// <summary>How many silos each datacenter has. Default: 1.</summary>
    public int SilosPerDatacenter { get; init; } = 1;

    /// <summary>The number of shards of the keyspace <c>default</c>. Default: 8.</summary>
    public int ShardCount { get; init; } = 8;

    /// <summary>True if batches and transactions of the keyspace <c>default</c> may write several shards. Default: false.</summary>
    public bool Transactions { get; init; }

    /// <summary>
    /// True to encrypt all connections, and to enforce rights. The cluster makes its own certificates, and its clients are administrators.
    /// <see cref="MultiDcTestCluster.AddUserAsync"/> adds other users. Default: false.
    /// </summary>
    public bool UseTls { get; init; }

    /// <summary>Raft's election timeout. Default: 1.5 s, which is long enough for a machine that does other things.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// Adds your own parts to a silo, such as grain storage and services. Called after <c>UseMultiDc</c>, at every start of every silo.
    /// </summary>
    public Action<ISiloBuilder>? ConfigureSilo { get; init; }

    /// <summary>Changes MultiDc's options of a silo, for example to add keyspaces.</summary>
    public Action<MultiDcOptions>? ConfigureSiloOptions { get; init; }

    /// <summary>Changes the options of the cluster's clients.</summary>
    public Action<MultiDcClientOptions>? ConfigureClient { get; init; }

    /// <summary>Adds services to the cluster's clients, such as serializers.</summary>
    public Action<IServiceCollection>? ConfigureClientServices { get; init; }

    /// <summary>The datacenters that have one silo more than <see cref="SilosPerDatacenter"/>.</summary>
    internal IReadOnlyList<string> ExtraSiloIn { get; init; } = [];

    /// <summary>Who shares a store.</summary>
    internal TestStores Stores { get; init; } = TestStores.PerSilo;

    /// <summary>Opens a silo's store, by datacenter; null: in memory. Used with <see cref="TestStores.PerDatacenter"/>.</summary>
    internal Func<string, Task<IReplicaStore>>? OpenStore { get; init; }

    /// <summary>How often a datacenter reads the ring.</summary>
    internal TimeSpan RingRefreshPeriod { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>Names of silos that stay down until a test starts them.</summary>
    internal IReadOnlyList<string> InitiallyDown { get; init; } = [];

    /// <summary>Whether a store that comes in the place of a lost one takes its replicas over.</summary>
    internal bool ReplaceLostStores { get; init; } = true;

    /// <summary>Lets leaders be elected while silos still start, and not only when all are up.</summary>
    internal bool ElectWhileStarting { get; init; }

    /// <summary>False to return from the start before the system is founded.</summary>
    internal bool WaitsForFounding { get; init; } = true;

    /// <summary>Describes what silos would not notice by themselves. Null if there is nothing.</summary>
    internal string? DescribeProblem() =>
        Datacenters.Count == 0 ? "Datacenters is empty"
        : SilosPerDatacenter < 1 ? $"SilosPerDatacenter is {SilosPerDatacenter}, but must be at least 1"
        : Witnesses.Except(Datacenters).FirstOrDefault() is { } unknown ? $"the witness '{unknown}' is not one of Datacenters"
        : null;
}
