using System.Collections.Frozen;
using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>The replicas that run on one silo.</summary>
/// <param name="Version">The silo's <see cref="LocalReplicas.Version"/>.</param>
/// <param name="Addresses">Their addresses.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloReplicas")]
internal sealed record SiloReplicas([property: Id(0)] long Version, [property: Id(1)] ImmutableArray<string> Addresses)
{
    /// <summary>
    /// The gateways of the silo's datacenter, which can change without a new version. Null within a datacenter.
    /// </summary>
    [Id(2)]
    public SiloGateway[]? Gateways { get; init; }

    /// <summary>Finds the position in the list of each replica's silo. It leaves out a replica that several silos run.</summary>
    /// <param name="silos">Null for a silo that has not told.</param>
    public static FrozenDictionary<ReplicaAddress, int> RoutesOf(IReadOnlyList<SiloReplicas?> silos)
    {
        var (routes, ambiguous) = (new Dictionary<ReplicaAddress, int>(), new HashSet<ReplicaAddress>());
        for (var silo = 0; silo < silos.Count; silo++)
        {
            foreach (var text in silos[silo]?.Addresses ?? [])
            {
                if (ReplicaAddress.TryParse(text, out var address) && !routes.TryAdd(address, silo))
                {
                    ambiguous.Add(address);
                }
            }
        }

        return routes.Where(route => !ambiguous.Contains(route.Key)).ToFrozenDictionary();
    }
}
