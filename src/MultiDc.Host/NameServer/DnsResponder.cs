using System.Net;
using ARSoft.Tools.Net.Dns;

namespace MultiDc.Host.NameServer;

/// <summary>Turns the bytes of a query into those of its response.</summary>
/// <param name="zone">The labels of the domain.</param>
/// <param name="find">Finds the records of a name.</param>
internal sealed class DnsResponder(string[] zone, Func<DnsName, DnsRecords> find)
{
    private const int HeaderBytes = DnsResponse.HeaderBytes;
    private const int PlainUdpBytes = 512;
    private const int TypeAndClassBytes = 4;
    private const int MaxAliases = 8;

    // Serial, refresh, retry, expiry, and a minimum of 0, so that no cache keeps an absence.
    private static readonly byte[] SoaNumbers = Convert.FromHexString("00000001" + "00000E10" + "00000258" + "00015180" + "00000000");

    private readonly int zoneBytes = DnsResponse.EncodeName(zone)!.Length;

    /// <summary>The address of this server, which the zone's NS and SOA records call <c>ns</c>.</summary>
    public IPAddress OwnAddress { get; init; } = IPAddress.Loopback;

    /// <param name="query">What has come.</param>
    /// <param name="buffer">For the response.</param>
    /// <param name="isUdp">True if the response must fit the size that the client offers.</param>
    /// <param name="isAdmitted">False if the client has asked too often.</param>
    /// <returns>A length of zero: nothing is sent.</returns>
    public (int Length, ReturnCode Code) Respond(ArraySegment<byte> query, Span<byte> buffer, bool isUdp, bool isAdmitted = true)
    {
        // Two servers that answer responses would never stop.
        if (query.Count < HeaderBytes || (query[2] & 0x80) != 0)
        {
            return (0, ReturnCode.FormatError);
        }

        var (isLookup, end) = ((query[2] & 0x78) == 0, HeaderBytes + query.AsSpan(HeaderBytes).IndexOf((byte)0) + 1 + TypeAndClassBytes);
        if (!isLookup || Parse(query, end) is not { Questions: [var question], EDnsOptions: var edns })
        {
            var failure = isLookup ? ReturnCode.FormatError : ReturnCode.NotImplemented;
            return (new DnsResponse(buffer, query.AsSpan(0, HeaderBytes), hasOpt: false).End(failure), failure);
        }

        var room = isUdp ? buffer[..Math.Clamp((int?)edns?.UdpPayloadSize ?? 0, PlainUdpBytes, DnsResponse.MaxUdpBytes)] : buffer;
        var response = new DnsResponse(room, query.AsSpan(0, end), edns is not null);
        var records = edns?.Version > 0 ? DnsRecords.None(ReturnCode.BadVersion)
            : !isAdmitted || question.RecordClass is not (RecordClass.INet or RecordClass.Any)
                || question.RecordType is RecordType.Axfr or RecordType.Ixfr ? DnsRecords.None(ReturnCode.Refused)
            : Find(Array.ConvertAll(question.Name.Labels, static label => label.ToLowerInvariant()));
        var isWhole = question.RecordType == RecordType.Srv ? AddInstances(ref response, Shuffled(records.Instances))
            : AddHosts(ref response, records.Hosts, question.RecordType);
        if (isWhole && response.Length == end && records.Code is ReturnCode.NoError or ReturnCode.NxDomain)
        {
            AddZone(ref response, end - TypeAndClassBytes - zoneBytes, question.RecordType);
        }

        return (response.End(records.Code, isTruncated: isUdp && !isWhole), records.Code);
    }

    // Null unless it is one question that ends there, and perhaps an OPT record. The library trusts counts, so it gets nothing else.
    private static DnsMessage? Parse(ArraySegment<byte> query, int end)
    {
        if (end > Math.Min(query.Count, HeaderBytes + 255 + TypeAndClassBytes) || query.AsSpan(4) is not [0, 1, 0, 0, 0, 0, 0, 0 or 1, ..]
            || (query[11] == 1 && query.AsSpan(end) is not [0, 0, (byte)RecordType.Opt, ..]))
        {
            return null;
        }

        try
        {
            var (message, at) = (DnsMessage.Parse(query), HeaderBytes);
            foreach (var label in message.Questions[0].Name.Labels)
            {
                at = at < end && query[at] == label.Length && label.Length < 64 ? at + 1 + label.Length : end;
            }

            return at + 1 + TypeAndClassBytes == end ? message : null;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // It throws whatever a wrong length causes. The client gets FORMERR, which is counted.
            return null;
        }
    }

    private DnsRecords Find(string[] labels)
    {
        if (labels is ["ns", ..] && labels.AsSpan(1).SequenceEqual(zone))
        {
            return new(ReturnCode.NoError, [new(OwnAddress.GetAddressBytes(), [], 0, 0)], []);
        }

        return find(DnsName.Parse(labels, zone));
    }

    // The zone's own records, or the SOA record that accompanies an empty answer.
    private void AddZone(ref DnsResponse response, int zoneAt, RecordType type)
    {
        byte[] pointer = [(byte)(0xC0 | (zoneAt >> 8)), (byte)(zoneAt & 0xFF)];
        byte[] server = [2, .. "ns"u8, .. pointer];
        if (zoneAt == HeaderBytes && type == RecordType.Ns)
        {
            var own = new DnsTarget(OwnAddress.GetAddressBytes(), server, 0, 0);
            response.TryAdd(DnsSection.Answer, zoneAt, RecordType.Ns, server);
            response.TryAdd(DnsSection.Additional, response.Length - server.Length, TypeOf(own)!.Value, own.Address);
            return;
        }

        var section = zoneAt == HeaderBytes && type == RecordType.Soa ? DnsSection.Answer : DnsSection.Authority;
        response.TryAdd(section, zoneAt, RecordType.Soa, [.. server, 10, .. "hostmaster"u8, .. pointer], SoaNumbers);
    }

    // A CNAME must stand alone, so it is used only if no instance has an address. Forwarders such as dnsmasq do not follow it themselves.
    private bool AddHosts(ref DnsResponse response, DnsTarget[] hosts, RecordType type)
    {
        var nameAt = HeaderBytes;
        List<string>? followed = null;
        while (hosts.Length > 0 && Array.TrueForAll(hosts, static one => one.Address.Length == 0))
        {
            var alias = hosts[Random.Shared.Next(hosts.Length)].Name;
            var labels = DnsResponse.DecodeName(alias);
            followed ??= [];
            if (followed.Count == MaxAliases || followed.Contains(string.Join('.', labels)))
            {
                return true;
            }

            if (!response.TryAdd(DnsSection.Answer, nameAt, RecordType.CName, alias))
            {
                return false;
            }

            followed.Add(string.Join('.', labels));
            nameAt = response.Length - alias.Length;
            hosts = type == RecordType.CName ? [] : Find(labels).Hosts;
        }

        foreach (var host in Shuffled(hosts))
        {
            if (TypeOf(host) is { } own && (type == own || type == RecordType.Any)
                && !response.TryAdd(DnsSection.Answer, nameAt, own, host.Address))
            {
                return false;
            }
        }

        return true;
    }

    // Addresses that have no room are no loss: the client asks for them.
    private bool AddInstances(ref DnsResponse response, DnsTarget[] instances)
    {
        var named = new List<(DnsTarget Target, int At)>();
        foreach (var one in instances)
        {
            if (!response.TryAdd(
                DnsSection.Answer, HeaderBytes, RecordType.Srv,
                [0, 1, (byte)(one.Weight >> 8), (byte)(one.Weight & 0xFF), (byte)(one.Port >> 8), (byte)(one.Port & 0xFF)], one.Name))
            {
                return false;
            }

            named.Add((one, response.Length - one.Name.Length));
        }

        foreach (var (target, at) in named.DistinctBy(static one => Convert.ToHexString(one.Target.Name)))
        {
            foreach (var host in target.Address.Length > 0 ? [target] : Find(DnsResponse.DecodeName(target.Name)).Hosts)
            {
                if (TypeOf(host) is { } type && !response.TryAdd(DnsSection.Additional, at, type, host.Address))
                {
                    return true;
                }
            }
        }

        return true;
    }

    private static RecordType? TypeOf(DnsTarget target) =>
        target.Address.Length switch { 0 => null, 4 => RecordType.A, _ => RecordType.Aaaa };

    private static DnsTarget[] Shuffled(DnsTarget[] targets)
    {
        DnsTarget[] copy = [.. targets];
        Random.Shared.Shuffle(copy);
        return copy;
    }
}
