using System.Net;
using System.Net.Sockets;
using ARSoft.Tools.Net.Dns;
using MultiDc.Host.NameServer;

namespace MultiDc.Host.Tests.NameServer;

internal static class DnsQueries
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>With a size, the query has EDNS and a cookie.</summary>
    public static byte[] Of(string name, RecordType type = RecordType.A, int size = 0, byte version = 0) =>
    [
        0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, (byte)Math.Sign(size),
        .. DnsResponse.EncodeName(name.Split('.', StringSplitOptions.RemoveEmptyEntries))!, 0, (byte)type, 0, 1,
        .. size == 0 ? [] : Convert.FromHexString($"000029{size:X4}00{version:X2}0000000C000A00080102030405060708"),
    ];

    public static async Task<DnsMessage> AskAsync(IPEndPoint server, byte[] query)
    {
        using var client = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        await client.SendAsync(query, server);
        return DnsMessage.Parse((await client.ReceiveAsync().WaitAsync(Patience)).Buffer);
    }

    public static Task UntilAsync(IPEndPoint server, string name, string answer) => Testing.Cluster.Poll.UntilAsync(
        $"{name} is {answer}", async () => Show(await AskAsync(server, Of(name))), seen => seen == answer, static seen => seen, Patience);

    /// <summary>The code, and the sorted data of the records.</summary>
    public static string Show(DnsMessage response) => string.Join(' ', response.AnswerRecords.Concat(response.AuthorityRecords)
        .Select(static record => record is SoaRecord { NegativeCachingTTL: 0 } ? "SOA" : $"{record}".Split(' ', 5)[4])
        .Order(StringComparer.Ordinal).Prepend($"{response.ReturnCode}"));
}
