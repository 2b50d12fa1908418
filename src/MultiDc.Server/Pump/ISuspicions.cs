using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// What a silo has found out, once for all its replicas, about its own health and the other datacenters. These are hints, so safety never
/// depends on them. Any thread may ask.
/// </summary>
internal interface ISuspicions
{
    /// <summary>How suitable this silo is for leaders. Replicas tell their groups with each frame.</summary>
    Fitness Fitness { get; }

    /// <summary>True if clients should not wait for this silo's followers.</summary>
    bool IsDegraded => Fitness == Fitness.Degraded;

    /// <summary>True if the load makes this silo slow, so that its leaders would be no quicker elsewhere.</summary>
    bool KeepsLeaders { get; }

    /// <summary>True if all silos that this one pings have answered recently.</summary>
    bool HearsAllPeers { get; }

    /// <summary>True if a silo of the datacenter is late with its answer, or none is connected.</summary>
    bool IsSuspected(DatacenterId datacenter);

    /// <summary>True if a majority of the datacenters, which reach each other quickly, get very late answers from this one.</summary>
    bool IsCongested(DatacenterId datacenter);
}
