using System.Net;
using System.Net.Sockets;
using ARSoft.Tools.Net.Dns;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Consul.Basics;
using MultiDc.Consul.Services;
using MultiDc.Host.NameServer;
using static MultiDc.Host.Tests.NameServer.DnsQueries;

namespace MultiDc.Host.Tests.NameServer;

public sealed class DnsTests
{
    private readonly Registry registry = new(0, new());
    private readonly byte[] buffer = new byte[ushort.MaxValue];
    private readonly DnsResponder responder;

    public DnsTests()
    {
        Add("dc1", "Web", "10.0.0.1", tag: "v1.2");
        Add("dc1", "Web", "10.0.0.2", CheckStatus.Warning);
        Add("dc1", "Web", "10.0.0.3", CheckStatus.Critical);
        Add("dc2", "Web", "10.2.0.1", tag: "v2");
        Add("dc1", "six", "2001:db8::1");
        Add("dc1", "named", "host.example");
        Add("dc1", "vault", "10.0.0.3.node.consul");
        Add("dc2", "vault", "10.2.0.1.node.consul");
        Add("dc1", "safe", "Vault.service.consul.");
        Add("dc1", "loop", "loop.service.consul");
        Add("dc1", "odd", "no name");
        Add("dc1", "far", "10.0.0.4", CheckStatus.Critical);
        Add("dc2", "far", "10.2.0.4");
        Add("dc3", "far", "10.3.0.4");
        Add("dc3", "far", "localhost");
        var lookup = new DnsLookup(registry, new(0, new()), Rights.OfAnybody, ["dc1", "dc3", "dc2"], IsOnNetwork: true);
        responder = new(["consul"], name => lookup.Find(name, ["consul"]));
    }

    [Theory]
    [InlineData("wEB.SerVice.Consul", RecordType.A, "NoError 10.0.0.1 10.0.0.2")]
    [InlineData("web.service.consul", RecordType.Aaaa, "NoError SOA")]
    [InlineData("v1.2.web.service.consul", RecordType.A, "NoError 10.0.0.1")]
    [InlineData("v2.web.service.consul", RecordType.Any, "NoError 10.2.0.1")]
    [InlineData("web.service.dc2.dc.consul", RecordType.A, "NoError 10.2.0.1")]
    [InlineData("_web._tcp.service.consul", RecordType.Srv, "NoError 1 1 80 0a000002.addr.dc1.consul. 1 300 80 0a000001.addr.dc1.consul.")]
    [InlineData("_web._v2.dc2.consul", RecordType.A, "NoError 10.2.0.1")]
    [InlineData("_web._v2.service.dc1.consul", RecordType.Srv, "NxDomain SOA")]
    [InlineData("0a000002.addr.dc1.consul", RecordType.A, "NoError 10.0.0.2")]
    [InlineData("0a000002.addr.dc1.consul", RecordType.Aaaa, "NoError SOA")]
    [InlineData("six.service.consul", RecordType.Aaaa, "NoError 2001:db8::1")]
    [InlineData("named.service.consul", RecordType.A, "NoError host.example.")]
    [InlineData("named.service.consul", RecordType.Srv, "NoError 1 300 80 host.example.")]
    [InlineData("vault.service.consul", RecordType.A, "NoError 10.0.0.3 10.0.0.3.node.consul.")]
    [InlineData("vault.service.consul", RecordType.Aaaa, "NoError 10.0.0.3.node.consul.")]
    [InlineData("safe.service.consul", RecordType.A, "NoError 10.0.0.3 10.0.0.3.node.consul. vault.service.consul.")]
    [InlineData("safe.service.consul", RecordType.CName, "NoError vault.service.consul.")]
    [InlineData("vault.service.dc2.consul", RecordType.A, "NoError 10.2.0.1 10.2.0.1.node.dc2.consul.")]
    [InlineData("loop.service.consul", RecordType.A, "NoError loop.service.consul.")]
    [InlineData("consul", RecordType.Ns, "NoError ns.consul.")]
    [InlineData("NS.consul", RecordType.A, "NoError 127.0.0.1")]
    [InlineData("odd.service.consul", RecordType.A, "NxDomain SOA")]
    [InlineData("far.service.consul", RecordType.A, "NoError 10.3.0.4")]
    [InlineData("far.service.dc1.consul", RecordType.A, "NxDomain SOA")]
    [InlineData("10.0.0.3.node.consul", RecordType.A, "NoError 10.0.0.3")]
    [InlineData("service.dc1.consul", RecordType.A, "NoError SOA")]
    [InlineData("web.service.mars.consul", RecordType.A, "ServerFailure")]
    [InlineData("example.org", RecordType.A, "ServerFailure")]
    [InlineData(".", RecordType.Ns, "ServerFailure")]
    [InlineData("consul", RecordType.Axfr, "Refused")]
    public void A_name_has_its_records(string name, RecordType type, string answer) =>
        Assert.Equal(answer, Show(DnsMessage.Parse(Respond(Of(name, type)))));

    [Theory]
    [InlineData("vault.service.consul", RecordType.A, "10.0.0.3.node.consul.")]
    [InlineData("vault.service.consul", RecordType.Srv, "10.0.0.3.node.consul.")]
    [InlineData("consul", RecordType.Ns, "ns.consul.")]
    public void The_address_of_a_target_comes_under_its_own_name(string name, RecordType type, string target)
    {
        var response = DnsMessage.Parse(Respond(Of(name, type)));
        Assert.Equal(target, $"{Assert.Single(response.AnswerRecords.Concat(response.AdditionalRecords).OfType<ARecord>()).Name}");
    }

    [Fact]
    public async Task The_IPv6_wildcard_serves_IPv4_too()
    {
        using var stop = new CancellationTokenSource();
        using var port = new DnsPort(new(IPAddress.IPv6Any, 0), responder, new(10, TimeProvider.System), null, NullLogger.Instance);
        var running = port.RunAsync(stop.Token);
        using var connection = new TcpClient("127.0.0.1", port.Endpoint.Port);
        Assert.Equal("NoError 10.3.0.4", Show(await AskAsync(new(IPAddress.Loopback, port.Endpoint.Port), Of("far.service.consul"))));
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    [Trait("Check", "true")]
    public void A_response_keeps_its_bytes() => Assert.Equal(
        "123485000001000100000001" + "025632037765420773657276696365" + "06636F6E73756C00" + "00010001"
            + "C00C00010001000000000004" + "0A020001" + "0000291000000000000000",
        Convert.ToHexString(Respond(Of("V2.weB.service.consul", size: 1232))));

    [Fact]
    public void A_later_version_of_EDNS_is_refused() =>
        Assert.Equal(ReturnCode.BadVersion, DnsMessage.Parse(Respond(Of("consul", size: 1232, version: 1))).ReturnCode);

    [Theory]
    [InlineData(RecordType.A, 0, true, 29, true)]
    [InlineData(RecordType.A, 1232, true, 74, true)]
    [InlineData(RecordType.Srv, 65_000, true, 92, true)]
    [InlineData(RecordType.Srv, 0, false, 500, false)]
    public void A_long_answer_says_that_it_is_cut(RecordType type, int size, bool isUdp, int count, bool isTruncated)
    {
        Enumerable.Range(0, 500).ToList().ForEach(i => Add("dc1", "many", $"10.1.{i / 256}.{i % 256}"));
        var query = Of("many.service.consul", type, size);
        var response = DnsMessage.Parse(Respond(query, isUdp));
        Assert.Equal((count, isTruncated), (response.AnswerRecords.Count, response.IsTruncated));
        Assert.All(response.AdditionalRecords.OfType<ARecord>(), static record =>
            Assert.Equal($"{Convert.ToHexStringLower(record.Address.GetAddressBytes())}.addr.dc1.consul.", $"{record.Name}"));
        Assert.NotEqual(Respond(query, isUdp), Respond(query, isUdp));
    }

    [Fact]
    public async Task Damaged_packets_get_a_readable_response_or_none_and_the_next_query_is_served()
    {
        using var stop = new CancellationTokenSource(Patience);
        using var port = Open(int.MaxValue, TimeProvider.System);
        using var sender = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var (running, errors) = (port.RunAsync(stop.Token), 0);
        for (var seed = 0; seed < 20_000; seed++)
        {
            var packet = Damage(new(seed));
            if (Respond(packet) is { Length: > 0 } bytes)
            {
                Assert.True(packet[2] < 0x80 && bytes.AsSpan(0, 2).SequenceEqual(packet.AsSpan(0, 2)), $"seed {seed}");
                errors += DnsMessage.Parse(bytes).ReturnCode == ReturnCode.FormatError ? 1 : 0;
            }

            if (seed % 100 == 0)
            {
                using var connection = new Socket(SocketType.Stream, ProtocolType.Tcp);
                await connection.ConnectAsync(port.Endpoint);
                await connection.SendAsync((byte[])[(byte)(seed % 3 * 100), (byte)packet.Length, .. packet]);
                await sender.SendAsync(packet, port.Endpoint);
                Assert.Equal("NoError 10.3.0.4", Show(await AskAsync(port.Endpoint, Of("far.service.consul"))));
            }
        }

        Assert.InRange(errors, 5000, 19_000);
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public async Task Too_many_queries_are_refused_for_a_second_and_idle_connections_make_room()
    {
        var (time, query) = (new FakeTimeProvider(), Of("far.service.consul"));
        using var stop = new CancellationTokenSource(Patience);
        using var port = Open(1, time);
        var running = port.RunAsync(stop.Token);
        Assert.Equal("NoError 10.3.0.4", Show(await AskAsync(port.Endpoint, query)));
        Assert.Equal("Refused", Show(await AskAsync(port.Endpoint, query)));
        time.Advance(TimeSpan.FromSeconds(1));
        var all = Enumerable.Range(0, DnsPort.MaxConnections + 1).Select(_ => new TcpClient("127.0.0.1", port.Endpoint.Port)).ToList();
        await all[^1].GetStream().WriteAsync((byte[])[0, (byte)query.Length, .. query]);
        var length = await all[^1].GetStream().ReadAtLeastAsync(buffer, query.Length);
        Assert.Equal("NoError 10.3.0.4", Show(DnsMessage.Parse(buffer[2..length])));
        Assert.True(all[0].Client.Poll(TimeSpan.FromSeconds(10), SelectMode.SelectRead));
        all.ForEach(static one => one.Dispose());
        await stop.CancelAsync();
        await running;
    }

    private static byte[] Damage(Random random)
    {
        var packet = Of("_web._tcp.service.consul", RecordType.Srv, 1232);
        for (var left = random.Next(1, 5); left > 0; left--)
        {
            packet[random.Next(packet.Length)] = random.GetItems<byte>([0, 0xC0, 12, 65, 0xFF, (byte)random.Next(256)], 1)[0];
        }

        return random.Next(4) == 0 ? packet[..random.Next(packet.Length)] : packet;
    }

    private DnsPort Open(int maxPerSecond, TimeProvider time) =>
        new(new(IPAddress.Loopback, 0), responder, new(maxPerSecond, time), null, NullLogger.Instance);

    private byte[] Respond(byte[] query, bool isUdp = true) => buffer[..responder.Respond(query, buffer, isUdp).Length];

    private void Add(string datacenter, string name, string address, CheckStatus status = CheckStatus.Passing, string tag = "any")
    {
        var one = new Registration(datacenter, datacenter, name, address)
        {
            Address = address, Port = 80, Tags = [tag], PassingWeight = 300, Checks = [new("c", "c", CheckKind.External)],
        };
        registry.Set(one.Key, new(default, one.ToBytes(), default, default, 1), 1);
        registry.Set($"{one.Key}#c", new(default, StoredJson.Write(new CheckResult(status, "")), default, default, 1), 1);
    }
}
