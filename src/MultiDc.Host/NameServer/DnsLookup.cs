using System.Net;
using ARSoft.Tools.Net.Dns;
using MultiDc.Access;
using MultiDc.Consul.Basics;
using MultiDc.Consul.Services;

namespace MultiDc.Host.NameServer;

/// <summary>Where a name leads.</summary>
/// <param name="Address">4 or 16 bytes. Empty if it has only a name.</param>
/// <param name="Name">Its name, as it is sent.</param>
/// <param name="Port">Of an instance.</param>
/// <param name="Weight">Of an instance.</param>
internal sealed record DnsTarget(byte[] Address, byte[] Name, ushort Port, ushort Weight);

/// <summary>All that a name has. No record comes twice.</summary>
internal sealed record DnsRecords(ReturnCode Code, DnsTarget[] Hosts, DnsTarget[] Instances)
{
    public static DnsRecords None(ReturnCode code) => new(code, [], []);
}

/// <summary>Finds the records of names in one state of the registry. Pure.</summary>
/// <param name="Services">The instances. Null if they are not known.</param>
/// <param name="Nodes">The nodes. Null if they are not known.</param>
/// <param name="Rights">What queries may see. Null if that is not known.</param>
/// <param name="Datacenters">The nearest first.</param>
/// <param name="IsOnNetwork">False if all datacenters are on this machine.</param>
internal sealed record DnsLookup(Registry? Services, Registry? Nodes, Rights? Rights, string[] Datacenters, bool IsOnNetwork)
{
    private ILookup<string, Instance> ByNode => field ??= Nodes!.All()
        .Concat(Services!.All().Where(static one => one.Registration.IsOfAgent)).Where(one => Rights!.Has(AccessRight.Read, one.Key))
        .ToLookup(static one => one.Registration.NodeName, StringComparer.OrdinalIgnoreCase);

    public DnsRecords Find(DnsName name, string[] zone)
    {
        var asked = Array.FindAll(
            Datacenters, one => name.Datacenter.Length == 0 || one.Equals(name.Datacenter, StringComparison.OrdinalIgnoreCase));
        return name.Kind switch
        {
            DnsNameKind.Unknown => DnsRecords.None(ReturnCode.NxDomain),
            DnsNameKind.Branch => DnsRecords.None(asked.Length > 0 ? ReturnCode.NoError : ReturnCode.NxDomain),
            DnsNameKind.Address => new(ReturnCode.NoError, [new(Convert.FromHexString(name.Subject), [], 0, 0)], []),

            // After NXDOMAIN, a load balancer would drop the instances that it knows.
            _ when name.Kind == DnsNameKind.Foreign || asked.Length == 0 || Services is null || Nodes is null || Rights is null =>
                DnsRecords.None(ReturnCode.ServerFailure),
            DnsNameKind.Node => Nearest(ByNode[name.Subject].Select(static one => new PlacedInstance(one, null))) with { Instances = [] },
            _ => Nearest(Spellings.Choose(Services.In(StoredKeys.OfService(name.Subject)), name.Subject, Rights)
                .Where(one => name.Tag.Length == 0 || one.Registration.Tags.Contains(name.Tag, StringComparer.OrdinalIgnoreCase))
                .Select(one => PlacedInstance.Of(one, Nodes)).Where(static placed => placed.Status != CheckStatus.Critical)),
        };

        DnsRecords Nearest(IEnumerable<PlacedInstance> found)
        {
            var byDatacenter = found.ToLookup(static placed => placed.Service.Datacenter);
            return asked.Select(datacenter => byDatacenter[datacenter].Where(one => datacenter == asked[0] || one.CanFillIn(IsOnNetwork))
                    .Select(placed => TargetOf(placed, zone)).OfType<DnsTarget>().ToArray())
                .FirstOrDefault(static targets => targets.Length > 0) is { } all
                ? new(
                    ReturnCode.NoError, [.. all.DistinctBy(static one => Convert.ToHexString(one.Name))],
                    [.. all.DistinctBy(static one => (Convert.ToHexString(one.Name), one.Port))])
                : DnsRecords.None(ReturnCode.NxDomain);
        }
    }

    // This datacenter may have a node of the same name as the one that a remote instance means.
    private string[] Qualify(string[] alias, string datacenter, string[] zone)
    {
        if (datacenter != Datacenters[0] && DnsName.Parse(alias, zone) is { Kind: DnsNameKind.Node, Datacenter: "" } node
            && ByNode[node.Subject].Any(one => one.Registration.Datacenter == datacenter
                && new PlacedInstance(one, null).CanFillIn(IsOnNetwork)))
        {
            return [.. alias[..^zone.Length], datacenter, .. zone];
        }

        return alias;
    }

    // Null if DNS cannot carry its address. Nobody could resolve "localhost" here.
    private DnsTarget? TargetOf(PlacedInstance placed, string[] zone)
    {
        var (service, text) = (placed.Service, placed.Address.ToLowerInvariant().TrimEnd('.'));
        var address = !IPAddress.TryParse(text == "localhost" ? "127.0.0.1" : text, out var ip) ? []
            : (ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip).GetAddressBytes();
        var digits = Convert.ToHexStringLower(address);
        var name = address.Length == 0 ? DnsResponse.EncodeName(Qualify(text.Split('.'), service.Datacenter, zone))
            : DnsResponse.EncodeName([digits, "addr", service.Datacenter, .. zone]) ?? DnsResponse.EncodeName([digits, "addr", .. zone]);
        var weight = placed.Status == CheckStatus.Passing ? service.PassingWeight : service.WarningWeight;
        return name is null ? null : new(address, name, (ushort)service.Port, ushort.CreateSaturating(weight));
    }
}
