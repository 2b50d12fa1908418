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

    // Serial, refresh, retry, expiry, and a minimum of 0, so that no cache keeps an absence.
    private static readonly byte[] SoaNumbers = Convert.FromHexString("00000001" + "00000E10" + "00000258" + "00015180" + "00000000");

    private readonly int zoneBytes = DnsResponse.EncodeName(zone)!.Length;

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
            : find(DnsName.Parse(Array.ConvertAll(question.Name.Labels, static label => label.ToLowerInvariant()), zone));
        var isWhole = question.RecordType == RecordType.Srv ? AddInstances(ref response, Shuffled(records.Instances))
            : AddHosts(ref response, Shuffled(records.Hosts), question.RecordType);
        if (isWhole && response.Length == end && records.Code is ReturnCode.NoError or ReturnCode.NxDomain)
        {
            var zoneAt = end - TypeAndClassBytes - zoneBytes;
            var section = zoneAt == HeaderBytes && question.RecordType == RecordType.Soa ? DnsSection.Answer : DnsSection.Authority;
            byte[] pointer = [(byte)(0xC0 | (zoneAt >> 8)), (byte)(zoneAt & 0xFF)];
            response.TryAdd(section, zoneAt, RecordType.Soa, [2, .. "ns"u8, .. pointer, 10, .. "hostmaster"u8, .. pointer], SoaNumbers);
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

    // A CNAME must stand alone. So it is used only if no instance has an address.
    private static bool AddHosts(ref DnsResponse response, DnsTarget[] hosts, RecordType type)
    {
        if (hosts is [var first, ..] && Array.TrueForAll(hosts, static one => one.Address.Length == 0))
        {
            return response.TryAdd(DnsSection.Answer, HeaderBytes, RecordType.CName, first.Name);
        }

        foreach (var host in hosts)
        {
            if (TypeOf(host) is { } own && (type == own || type == RecordType.Any)
                && !response.TryAdd(DnsSection.Answer, HeaderBytes, own, host.Address))
            {
                return false;
            }
        }

        return true;
    }

    // Addresses that have no room are no loss: the client asks for them.
    private static bool AddInstances(ref DnsResponse response, DnsTarget[] instances)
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

        foreach (var (target, at) in named.DistinctBy(static one => Convert.ToHexString(one.Target.Address)))
        {
            if (TypeOf(target) is { } type && !response.TryAdd(DnsSection.Additional, at, type, target.Address))
            {
                break;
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
