using MultiDc.Server.Ring;

namespace MultiDc.Server.Access;

/// <summary>Says whether silos may write what release 0.2.0 cannot read: owners of leases, and tickets that name their origin.</summary>
internal sealed class AccessFormats(RingView policies)
{
    private const int FirstProtocolWithOwners = 3;

    /// <summary>False while the ring lists a silo of an earlier release, and while this silo knows no ring.</summary>
    public bool AreKnownToAllSilos =>
        policies.Ring.Members is { IsEmpty: false } silos && silos.All(static silo => silo.Protocol >= FirstProtocolWithOwners);
}
