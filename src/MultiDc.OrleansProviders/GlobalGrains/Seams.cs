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

/// <summary>See <see cref="GlobalGrainRules"/>.</summary>
internal interface IGlobalGrainRules
{
    SiloClasses DescribeClasses();

    string? FindObjection(ApplicationView view);

    bool FollowsCallers(Type grainClass);
}

/// <summary>See <see cref="Caching.ReadCodec"/>.</summary>
internal interface IReadCodec
{
    byte[] KeyOf(RelayedCall call);

    byte[] Write(Response response);

    Response Read(byte[] result);
}

/// <summary>True if the activation was asked to migrate. Only Orleans' internals tell.</summary>
internal delegate bool MigrationProbe(IGrainContext activation);
