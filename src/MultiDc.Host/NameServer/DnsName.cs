namespace MultiDc.Host.NameServer;

/// <summary>What a name stands for.</summary>
internal enum DnsNameKind
{
    /// <summary>It is outside the domain.</summary>
    Foreign,

    /// <summary>It has none of the known forms.</summary>
    Unknown,

    /// <summary>It only has other names below it. Resolvers that ask label by label would give up if it did not exist.</summary>
    Branch,

    Service,

    Node,

    /// <summary>It spells an address in hexadecimal digits.</summary>
    Address,
}

/// <summary>A name in one of Consul's forms. Pure.</summary>
/// <param name="Kind">Its form.</param>
/// <param name="Subject">The service, node or address.</param>
/// <param name="Tag">The tag. Empty: any.</param>
/// <param name="Datacenter">Empty: the nearest that has an answer.</param>
internal sealed record DnsName(DnsNameKind Kind, string Subject = "", string Tag = "", string Datacenter = "")
{
    /// <summary>Reads labels in lower case.</summary>
    public static DnsName Parse(string[] labels, string[] zone) => !labels.AsSpan().EndsWith(zone) ? new(DnsNameKind.Foreign)
        : labels[..^zone.Length] switch
        {
            [.. var rest, ("service" or "node" or "addr") and var kind] => Of(rest, kind, ""),
            [.. var rest, ("service" or "node" or "addr") and var kind, var datacenter] => Of(rest, kind, datacenter),
            [.. var rest, ("service" or "node" or "addr") and var kind, var datacenter, "dc"] => Of(rest, kind, datacenter),
            [['_', ..], ['_', ..]] => Of(labels[..2], "service", ""),
            [['_', ..], ['_', ..], var datacenter] => Of(labels[..2], "service", datacenter),
            [] or ["dc"] => new(DnsNameKind.Branch),
            [_] or [_, "dc"] => new(DnsNameKind.Branch, Datacenter: labels[0]),
            _ => new(DnsNameKind.Unknown),
        };

    private static DnsName Of(string[] labels, string kind, string datacenter) => (kind, labels) switch
    {
        (_, []) or ("service", [['_', ..]]) => new(DnsNameKind.Branch, Datacenter: datacenter),
        ("service", [['_', .. var name], ['_', .. var tag]]) => new(DnsNameKind.Service, name, tag == "tcp" ? "" : tag, datacenter),
        ("service", [.. var tag, var name]) => new(DnsNameKind.Service, name, string.Join('.', tag), datacenter),
        ("node", _) => new(DnsNameKind.Node, string.Join('.', labels), "", datacenter),
        (_, [{ Length: 8 or 32 } digits]) when digits.All(char.IsAsciiHexDigit) => new(DnsNameKind.Address, digits, "", datacenter),
        _ => new(DnsNameKind.Unknown),
    };
}
