using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Decides whether the register of homes alone lets a store found a keyspace's replica, or whether it also needs
/// <see cref="Introductions"/>. Pure. Both ways are safe, so silos may disagree.
/// </summary>
internal static class FoundingRule
{
    // With fewer, one store that is rolled back can make the register forget a home.
    private const int FewestRingReplicas = 3;

    /// <summary>Returns why new replicas need introductions, or null if they do not.</summary>
    public static string? FindReasonForIntroductions(RingSnapshot ring, IDatacenterLinks links)
    {
        if (CountRingReplicas(ring, links) < FewestRingReplicas)
        {
            return $"the ring has fewer than {FewestRingReplicas} replicas";
        }

        return ring.Members.IsEmpty ? "the ring lists no silos yet" : null;
    }

    private static int CountRingReplicas(RingSnapshot ring, IDatacenterLinks links)
    {
        var founding = links.FoundingDatacenters.Except(ring.AddedDatacenters.Select(static added => added.Name)).ToArray();
        if (ring.RingShard is not { } own)
        {
            return founding.Length;
        }

        // While the ring only grows, it does not say which replicas have a vote yet. Those with which the system began usually do.
        var isOnlyGrowing = own.IsChangingReplicas && own.Places.Length == own.Changed.Places.Length;
        return isOnlyGrowing ? own.Datacenters.Intersect(founding).Count() : own.Changed.Places.Length;
    }
}
