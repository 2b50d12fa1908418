using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains;

// The parts that need a real silo or real sockets. The simulation (tests/MultiDc.Simulation/GlobalGrains) replaces them, and runs the rest.

/// <summary>See <see cref="ClusterDelivery"/>.</summary>
internal interface IClusterDelivery
{
    VersionNeed? NeedOf(RelayedCall call);

    Task<Attempt> DeliverAsync(RelayedCall call, bool isPlain = false);
}

/// <summary>See <see cref="RelayLinks"/>.</summary>
internal interface IRelayLinks
{
    Task<Attempt> SendAsync(SiloRecord peer, FrameKind kind, RelayedCall call);

    /// <summary>True if the link to a silo works now. If there is no link, it begins to open one.</summary>
    bool Probe(SiloRecord peer);
}

/// <summary>See <see cref="RelayListener"/>.</summary>
internal interface IRelayListener
{
    void Start();

    SiloRecord Describe(string lease);

    Task StopAsync();
}

/// <summary>See <see cref="Neighbors"/>.</summary>
internal interface INeighbors
{
    /// <summary>False if only Orleans' own probes may declare a silo dead.</summary>
    bool AllowsEviction { get; }

    /// <summary>Asks a silo of this cluster for a message.</summary>
    void Probe(SiloAddress silo);

    /// <summary>Null if there is no connection.</summary>
    TimeSpan? SinceLastMessageOf(SiloAddress silo);
}

/// <summary>See <see cref="GlobalGrainRules"/>.</summary>
internal interface IGlobalGrainRules
{
    SiloClasses DescribeClasses();

    string[] FindTransactionalTypes();

    string? FindObjection(ApplicationView view);
}

/// <summary>See <see cref="ReadCodec"/>.</summary>
internal interface IReadCodec
{
    /// <summary>The key of a result that all callers share.</summary>
    byte[] KeyOf(RelayedCall call);

    /// <summary>The key of a result that the owner's call filters have allowed for this caller.</summary>
    byte[] KeyOfCaller(RelayedCall call);

    byte[] Write(Response response);

    Response Read(byte[] result);
}

/// <summary>Who may get the result of such a request to such a grain from a cache.</summary>
internal delegate CacheScope CacheScopeProbe(Type grainClass, Type request);

/// <summary>How long the activation may be idle before Orleans collects it. Infinite if it never does.</summary>
internal delegate TimeSpan IdleTimeoutProbe(IGrainContext activation);

/// <summary>True if the activation was asked to migrate. Only Orleans' internals tell.</summary>
internal delegate bool MigrationProbe(IGrainContext activation);
