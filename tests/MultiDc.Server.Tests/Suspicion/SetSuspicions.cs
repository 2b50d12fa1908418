using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Suspicion;

/// <summary>The suspicions of a silo, as a test sets them.</summary>
internal sealed class SetSuspicions : ISuspicions
{
    public HashSet<DatacenterId> Suspected { get; } = [];

    public HashSet<DatacenterId> Congested { get; } = [];

    public Fitness Fitness { get; set; }

    public bool KeepsLeaders { get; set; }

    public bool HearsAllPeers { get; set; }

    public bool IsSuspected(DatacenterId datacenter) => Suspected.Contains(datacenter);

    public bool IsCongested(DatacenterId datacenter) => Congested.Contains(datacenter);
}
