using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Access;
using MultiDc.Grains;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Basics;

/// <summary>A running silo of this cluster.</summary>
internal sealed record SiloPlace(SiloAddress Address, string Name, DatacenterId Datacenter, int Weight)
{
    /// <summary>The silo's <see cref="SiloProtocol.Current"/>. Null until its metadata has arrived.</summary>
    public int? Protocol { get; init; }

    /// <summary>The silo's <see cref="SiloProtocol.Minimum"/>. Zero until its metadata has arrived, and from release 0.6.0.</summary>
    public int MinProtocol { get; init; }

    /// <summary>How the silo protects the system. Null until its metadata has arrived.</summary>
    public SiloSecurity? Security { get; init; }

    /// <summary>True if the silo has <c>MultiDc:Insecure</c>. False until its metadata has arrived.</summary>
    public bool IsInsecure { get; init; }

    /// <summary>The port of the silo's gateway. Zero until its metadata has arrived, and without a gateway.</summary>
    public int GatewayPort { get; init; }
}

/// <summary>Knows which silos of this cluster are in which datacenter.</summary>
internal interface ISiloTopology
{
    /// <summary>Changes whenever the set of silos may have changed.</summary>
    long View { get; }

    /// <summary>The active silos of a datacenter, by name.</summary>
    IReadOnlyList<SiloPlace> SilosOf(DatacenterId datacenter);

    /// <summary>False only if the datacenter is known to have neither an active silo nor a stopping one that may run replicas.</summary>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="configured">All datacenters. A silo without metadata may be anywhere, unless its name begins with one of these.</param>
    bool MayHaveSiloIn(DatacenterId datacenter, IReadOnlyCollection<DatacenterId> configured) => SilosOf(datacenter).Count > 0;

    /// <summary>All active silos with their datacenters, for an error message.</summary>
    string Describe();
}

/// <summary>
/// Reads a silo's datacenter from its metadata. The metadata is separate from the membership table. It may arrive late, but the silo's
/// name comes with the table itself. So until the metadata arrives, a name of the form <c>datacenter/silo</c> names the datacenter.
/// </summary>
internal sealed class SiloTopology(IClusterMembershipService membership, ISiloMetadataCache metadata) : ISiloTopology
{
    /// <summary>The metadata key of a silo's weight within its datacenter.</summary>
    public const string WeightKey = "multidc.weight";

    /// <summary>The metadata key of <see cref="SiloPlace.Protocol"/>.</summary>
    public const string ProtocolKey = "multidc.protocol";

    /// <summary>The metadata key of <see cref="SiloPlace.MinProtocol"/>.</summary>
    public const string MinProtocolKey = "multidc.min_protocol";

    /// <summary>The metadata key of <see cref="SiloSecurity.Access"/>.</summary>
    public const string AccessKey = "multidc.access";

    /// <summary>The metadata key of <see cref="SiloSecurity.Tls"/>.</summary>
    public const string TlsKey = "multidc.tls";

    /// <summary>The metadata key of <see cref="SiloPlace.IsInsecure"/>.</summary>
    public const string InsecureKey = "multidc.insecure";

    /// <summary>The metadata key of <see cref="SiloPlace.GatewayPort"/>.</summary>
    public const string GatewayPortKey = "multidc.gateway_port";

    /// <summary>What a silo says that does not check rights, or has no TLS.</summary>
    public const string Off = nameof(AccessMode.Off);

    // The latest view in which each datacenter had a silo. Nothing else is cached, because metadata can arrive without a new view.
    private readonly ConcurrentDictionary<DatacenterId, long> seenIn = new();

    public long View => membership.CurrentSnapshot.Version.Value;

    public IReadOnlyList<SiloPlace> SilosOf(DatacenterId datacenter) => [.. Active().Where(silo => silo.Datacenter == datacenter)];

    public bool MayHaveSiloIn(DatacenterId datacenter, IReadOnlyCollection<DatacenterId> configured)
    {
        var snapshot = membership.CurrentSnapshot;
        if (seenIn.TryGetValue(datacenter, out var view) && view == snapshot.Version.Value)
        {
            return true;
        }

        var hasUnplacedSilo = false;
        foreach (var member in snapshot.Members.Values)
        {
            if (member.Status is not (SiloStatus.Active or SiloStatus.ShuttingDown or SiloStatus.Stopping))
            {
                continue;
            }

            var place = PlaceOf(member.SiloAddress, member.Name);
            if (place.Datacenter == datacenter)
            {
                seenIn[datacenter] = snapshot.Version.Value;
                return true;
            }

            var lacksMetadata = place.Protocol is null;
            hasUnplacedSilo |= lacksMetadata && !configured.Contains(place.Datacenter);
        }

        return hasUnplacedSilo;
    }

    public string Describe()
    {
        var places = string.Join(", ", Active().Select(static silo => $"{silo.Name} in '{silo.Datacenter}'"));
        return places.Length > 0 ? places : "none with a datacenter";
    }

    private IEnumerable<SiloPlace> Active() => membership.CurrentSnapshot.Members.Values
        .Where(static member => member.Status == SiloStatus.Active)
        .Select(member => PlaceOf(member.SiloAddress, member.Name))
        .Where(static silo => silo.Datacenter != default)
        .OrderBy(static silo => silo.Name, StringComparer.Ordinal);

    private SiloPlace PlaceOf(SiloAddress address, string name)
    {
        var tags = metadata.GetSiloMetadata(address)?.Metadata ?? ImmutableDictionary<string, string>.Empty;
        var datacenter = tags.TryGetValue(DatacenterId.SiloMetadataKey, out var tag) ? new DatacenterId(tag)
            : name.IndexOf('/') is > 0 and var slash ? new DatacenterId(name[..slash])
            : default;
        return new(address, name, datacenter, tags.TryGetValue(WeightKey, out var text) && int.TryParse(text, out var weight)
            && weight is >= 1 and <= 16 ? weight : 1)
        {
            Protocol = tags.IsEmpty ? null
                : tags.TryGetValue(ProtocolKey, out var number) && int.TryParse(number, out var protocol) && protocol > 0 ? protocol
                : 0,
            MinProtocol = int.TryParse(tags.GetValueOrDefault(MinProtocolKey), out var minimum) ? minimum : 0,
            GatewayPort = int.TryParse(tags.GetValueOrDefault(GatewayPortKey), out var port) ? port : 0,
            IsInsecure = tags.GetValueOrDefault(InsecureKey) == bool.TrueString,
            Security = tags.IsEmpty ? null : new(name, tags.GetValueOrDefault(AccessKey, Off), tags.GetValueOrDefault(TlsKey, Off)),
        };
    }
}
