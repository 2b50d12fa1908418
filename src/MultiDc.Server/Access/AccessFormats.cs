using MultiDc.Server.Ring;

namespace MultiDc.Server.Access;

/// <summary>Says whether silos may write what release 0.2.0 cannot read: owners of leases, and tickets that name their origin.</summary>
internal sealed class AccessFormats(RingView policies)
{
    /// <summary>False while the ring lists a silo of an earlier release, and while this silo knows no ring.</summary>
    public bool AreKnownToAllSilos => ReleaseGate.Owners.Ask(policies.Ring).IsYes;
}
