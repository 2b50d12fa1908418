using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>What a silo sees of another silo at this moment.</summary>
/// <param name="Datacenter">The other silo's datacenter.</param>
/// <param name="Lateness">How much later than usual it answers.</param>
/// <param name="Report">Its latest report. Null if that is old.</param>
internal readonly record struct PeerView(DatacenterId Datacenter, TimeSpan Lateness, HealthReport? Report);

/// <summary>
/// Finds a datacenter whose network is so slow that the others must not wait for its own verdict. That verdict and the handover would
/// travel through the same queue, and arrive after the callers' leases have ended.
/// </summary>
internal static class CongestionRules
{
    private const int CongestedFactor = 2;

    /// <summary>Returns the congested datacenters. Those that are down count too.</summary>
    /// <param name="own">This silo's report.</param>
    /// <param name="peers">The silos of other datacenters that have ever answered.</param>
    /// <param name="settings">The silo's timing.</param>
    public static IEnumerable<DatacenterId> Find(HealthReport own, IReadOnlyList<PeerView> peers, HealthSettings settings)
    {
        var limit = CongestedFactor * settings.LeastExcess;
        if (own.Verdict is not null || !Array.Exists(own.Links, link => link.Excess > limit))
        {
            yield break;
        }

        var datacenters = peers.ToLookup(static peer => peer.Datacenter);
        foreach (var suspect in datacenters.Where(silos => own.ExcessTo(silos.Key) > limit && silos.All(IsLate)))
        {
            if (suspect.Any(static peer => peer.Report is { KeepsLeaders: true }))
            {
                continue;
            }

            var agreeing = peers.Where(
                peer => peer.Datacenter != suspect.Key && !IsLate(peer) && peer.Report?.ExcessTo(suspect.Key) > limit);
            if (2 * (agreeing.DistinctBy(static peer => peer.Datacenter).Count() + 1) > datacenters.Count + 1)
            {
                yield return suspect.Key;
            }
        }

        bool IsLate(PeerView peer) => peer.Lateness > settings.LeastExcess;
    }
}
