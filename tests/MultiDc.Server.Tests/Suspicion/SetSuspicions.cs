using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Suspicion;

/// <summary>The suspicions of a silo, as a test sets them.</summary>
internal sealed class SetSuspicions : ISuspicions
{
    /// <summary>The suspected datacenters. Zero if one does not limp.</summary>
    public Dictionary<DatacenterId, long> Limps { get; } = [];

    public long OwnLimp { get; set; }

    public bool IsSuspected(DatacenterId datacenter) => Limps.ContainsKey(datacenter);

    public long LimpOf(DatacenterId datacenter) => Limps.GetValueOrDefault(datacenter);
}
