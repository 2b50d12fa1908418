using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control;

/// <summary>The running silos of a datacenter, as the ring lists them.</summary>
internal static class PresentSilos
{
    /// <summary>
    /// A silo's metadata says of which release it is, but may arrive late. Until then, the ring keeps what it knows of the silo. A new silo
    /// is not listed yet, because it would look like one of release 0.1.0, and hold up operators. But if such silos run, it may be one of
    /// them. These can do nothing before the ring lists them, so it is listed at once.
    /// </summary>
    public static IEnumerable<RingMember> ToMembers(IReadOnlyCollection<SiloPlace> silos, RingSnapshot ring)
    {
        var hasEarlier = ring.Members.Any(static member => member.Protocol == 0) || silos.Any(static silo => silo.Protocol == 0);
        foreach (var silo in silos)
        {
            var listed = ring.Members.FirstOrDefault(member => member.Silo == silo.Name && member.Datacenter == silo.Datacenter);
            if ((silo.Protocol ?? listed?.Protocol ?? (hasEarlier ? 0 : null)) is { } protocol)
            {
                yield return new(silo.Name, silo.Datacenter, silo.Weight) { Protocol = protocol };
            }
        }
    }
}
