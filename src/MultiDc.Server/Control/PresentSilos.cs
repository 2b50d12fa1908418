using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control;

/// <summary>The running silos of a datacenter, as the ring lists them.</summary>
internal static class PresentSilos
{
    /// <summary>
    /// A silo's metadata has its protocol, but may arrive late. Until then, the ring keeps what it knows of the silo. A new silo is not
    /// listed yet, because silos of release 0.6.0 accept ring writes without the credential while a member has no protocol.
    /// </summary>
    public static IEnumerable<RingMember> ToMembers(IReadOnlyCollection<SiloPlace> silos, RingSnapshot ring)
    {
        foreach (var silo in silos)
        {
            var listed = ring.Members.FirstOrDefault(member => member.Silo == silo.Name && member.Datacenter == silo.Datacenter);
            if ((silo.Protocol ?? listed?.Protocol) is { } protocol)
            {
                yield return new(silo.Name, silo.Datacenter, silo.Weight) { Protocol = protocol };
            }
        }
    }
}
