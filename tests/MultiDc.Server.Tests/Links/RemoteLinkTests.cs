using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Links;

/// <summary>Links to a datacenter with a cluster of its own, over real connections that are cut.</summary>
[Trait("Tier", "cluster")]
public sealed class RemoteLinkTests(RemoteLinkTests.TwoSilos shared) : IClassFixture<RemoteLinkTests.TwoSilos>, IAsyncLifetime
{
    private const int Attempts = 5;

    private readonly LinkMetrics metrics = new(null);
    private readonly TestLog log = new();
    private readonly List<DatacenterLinks> opened = [];

    private StallingProxy First => shared.Far.Gateways[0];

    private StallingProxy Second => shared.Far.Gateways[1];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var links in opened)
        {
            await links.DisposeAsync();
        }

        First.Heal();
        Second.Heal();
        metrics.Dispose();
    }

    [Fact]
    public async Task A_link_whose_connection_went_silent_is_down_and_comes_back_over_a_new_one()
    {
        var link = Open(First.Address);
        await UntilAsync(() => link.IsUp);
        await UntilAsync(() => link.RoundTripTime is not null);
        First.Cut();
        await UntilAsync(() => !link.IsUp);

        // The old connection never carries a byte again.
        First.Heal();
        await UntilAsync(() => link.IsUp);
        await UntilServedAsync(link);
    }

    [Fact]
    public async Task A_link_that_keeps_receiving_bytes_is_up_although_its_pings_exceed_the_timeout()
    {
        var link = Open(First.Address);

        // If the machine pauses the proxy for longer than the timeout, the link is rightly down. It cannot reconnect at this rate.
        for (var attempt = 1; !await StaysUpAsync(); attempt++)
        {
            Assert.True(attempt < Attempts, string.Join('\n', log.Lines));
        }

        async Task<bool> StaysUpAsync()
        {
            First.Heal();
            await UntilAsync(() => link.IsUp && !IsSlow());
            First.Trickles = true;
            await UntilAsync(() => !link.IsUp || IsSlow());
            return link.IsUp && IsSlow();
        }

        // The round-trip time is smoothed, so two pings beyond the timeout are enough.
        bool IsSlow() => link.RoundTripTime > new Reaching().PingTimeout / 2;
    }

    [Fact]
    public async Task Whoever_waits_for_an_answer_is_told_when_the_connection_is_closed()
    {
        var link = Open(First.Address);
        await UntilAsync(() => link.IsUp);
        var lost = link.Lost;
        await UntilAsync(() => !(lost = link.Lost).IsCancellationRequested);

        // What has gone silent is closed from here.
        First.Cut();
        await UntilAsync(() => lost.IsCancellationRequested);
        First.Heal();
        await UntilAsync(() => link.IsUp && !link.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_link_is_severed_when_the_last_of_its_connections_is_closed()
    {
        // So patient that a machine which stands still takes no gateway for silent.
        var link = OpenWith(new() { PingTimeout = TimeSpan.FromMinutes(1) }, First.Address, Second.Address);
        await UntilAsync(() => ((RemoteClusterLink)link).GatewaysUp == 2);
        var severed = 0;
        link.Severed += () => Interlocked.Increment(ref severed);
        var before = First.Accepted;
        First.Cut();
        First.HangUp();
        await UntilAsync(() => First.Accepted > before);
        Assert.Equal(0, Volatile.Read(ref severed));
        Second.Cut();
        Second.HangUp();
        await UntilAsync(() => Volatile.Read(ref severed) > 0);
    }

    [Fact]
    public async Task Something_that_hangs_up_without_ever_having_answered_is_not_severed()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var link = Open(listener.LocalEndpoint.ToString()!);
        var severed = 0;
        link.Severed += () => Interlocked.Increment(ref severed);
        for (var i = 0; i < 4; i++)
        {
            using var client = await listener.AcceptTcpClientAsync();
        }

        Assert.Equal(0, Volatile.Read(ref severed));
    }

    [Fact]
    public async Task A_link_that_is_cut_for_long_tries_again_and_again()
    {
        var link = Open(First.Address);
        await UntilAsync(() => link.IsUp);
        First.Cut();
        var before = First.Accepted;
        await UntilAsync(() => First.Accepted >= before + 3);
        First.Heal();
        await UntilAsync(() => link.IsUp);
    }

    [Fact]
    public async Task Calls_go_by_the_gateway_that_answers()
    {
        var link = Open(First.Address, Second.Address);
        await UntilAsync(() => ((RemoteClusterLink)link).GatewaysUp == 2);

        // The link may begin with either gateway, so only the second cut is certain to hit the one in use.
        First.Cut();
        await UntilServedAsync(link);
        First.Heal();
        Second.Cut();
        await UntilServedAsync(link);
    }

    [Fact]
    public async Task Links_with_the_same_list_begin_with_different_gateways()
    {
        // This takes three links on average. The chance that all 40 choose the same gateway is 2 in a trillion.
        var chosen = new HashSet<string>();
        for (var i = 0; i < 40 && chosen.Count < 2; i++)
        {
            var link = (RemoteClusterLink)OpenWith(new() { PingTimeout = TimeSpan.FromMinutes(1) }, First.Address, Second.Address);
            await UntilAsync(() => link.GatewaysUp == 2);
            chosen.UnionWith(link.Clients.Where(gateway => gateway.Lost == link.Lost).Select(static gateway => gateway.Gateway));
            await opened[^1].DisposeAsync();
            opened.RemoveAt(opened.Count - 1);
        }

        Assert.Equal(2, chosen.Count);
    }

    [Fact]
    public async Task Each_way_there_and_back_is_one_line_whatever_the_embedded_clients_go_through()
    {
        var link = Open(First.Address, Second.Address);
        await UntilAsync(() => ((RemoteClusterLink)link).GatewaysUp == 2);
        for (var cycle = 0; cycle < 3; cycle++)
        {
            First.Cut();
            Second.Cut();
            var before = (First.Accepted, Second.Accepted);
            await UntilAsync(() => link.Trouble is not null && First.Accepted >= before.Item1 + 2 && Second.Accepted >= before.Item2 + 2);
            First.Heal();
            Second.Heal();
            await UntilAsync(() => ((RemoteClusterLink)link).GatewaysUp == 2);
        }

        // On a busy machine it may seem to be away more often, at first too, and each time takes two lines. The last one comes after the
        // gateway is up.
        await UntilAsync(() => log.Lines is { Count: >= 7 } told && told[^1].Contains("Datacenter dc1 is back", StringComparison.Ordinal));
        var lines = log.Lines;
        var isDownFirst = lines[0].Contains("is down", StringComparison.Ordinal);
        Assert.All(lines.Select((line, i) => (line, Word: i % 2 == (isDownFirst ? 0 : 1) ? "down" : i == 0 ? "up" : "back")), static told =>
            Assert.Contains($"Datacenter dc1 is {told.Word}", told.line, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_name_is_tried_at_all_its_addresses()
    {
        // As localhost, where it stands for ::1 too and the silo listens only on 127.0.0.1. An address that refuses takes no line and no
        // connection to another one. On a machine that stands still, the one that works may not answer in time, which takes both.
        for (var attempt = 1; !await IsReachedAtOnceAsync(); attempt++)
        {
            Assert.True(attempt < Attempts, string.Join('\n', log.Lines));
        }

        async Task<bool> IsReachedAtOnceAsync()
        {
            var (accepted, told) = (First.Accepted, log.Lines.Count);
            var link = OpenWith(new() { Names = new Names("::1", "127.0.0.2", "127.0.0.1") }, $"gateways.example:{First.Port}");
            await UntilAsync(() => link.IsUp && log.Lines.Count > told);
            var isReached = First.Accepted == accepted + 1 && log.Lines.Count == told + 1;
            await opened[^1].DisposeAsync();
            opened.RemoveAt(opened.Count - 1);
            return isReached && log.Lines[told].Contains("Datacenter dc1 is up", StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task A_gateway_answers_under_an_address_that_its_silo_does_not_know()
    {
        // Linux takes it for this machine. It is no loopback address, so it stands for one that is translated on the way.
        var link = Open($"{IPAddress.Any}:{First.Port}");
        await UntilAsync(() => link.IsUp);
        await UntilServedAsync(link);
    }

    [Fact]
    public async Task Another_system_is_never_spoken_to_and_both_names_are_told_once()
    {
        var link = OpenWith(new() { ClusterId = "staging" }, First.Address);
        var refusal = await RefusalOfAsync(link);
        Assert.Equal($"it belongs to system '{FarCluster.Id}', and MultiDc:ClusterId is 'staging' here", refusal);
        Assert.False(link.IsUp);
        Assert.False(link.TryGetGrain<IPingGrain>("any", out _));
        Assert.Single(log.Lines, line => line.Contains(refusal, StringComparison.Ordinal));
        Assert.DoesNotContain(log.Lines, static line => line.Contains("Datacenter dc1 is up", StringComparison.Ordinal));

        var right = OpenWith(new() { ClusterId = FarCluster.Id }, First.Address);
        var any = OpenWith(new(), First.Address);
        await UntilAsync(() => right.IsUp && any.IsUp);
    }

    [Fact]
    public async Task A_name_that_leads_to_another_system_is_resolved_again()
    {
        string[] addresses = ["127.0.0.1"];
        var link = OpenWith(new() { ClusterId = "staging", Names = new Names(addresses) }, $"gateways.example:{First.Port}");
        await RefusalOfAsync(link);
        addresses[0] = "127.0.0.2";
        await UntilAsync(() => link.Trouble == "connection refused");
        Assert.Null(link.Refusal);
    }

    [Fact]
    public async Task A_name_is_refused_only_when_all_its_addresses_have_failed()
    {
        // The first address belongs to another system, and the second never answers.
        using var second = new TcpListener(IPAddress.Parse("127.0.0.2"), First.Port);
        second.Start();
        var names = new Names("127.0.0.1", "127.0.0.2");
        var link = OpenWith(new() { ClusterId = "staging", Names = names }, $"gateways.example:{First.Port}");

        await UntilAsync(() => link.Trouble is not null);

        Assert.Contains("is not used: it belongs to system", log.Lines[0], StringComparison.Ordinal);
        Assert.True(second.Pending(), "the link gave up before it had tried the second address");
    }

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task Another_datacenters_gateway_is_named_as_that()
    {
        var link = OpenWith(new() { OrleansClusterId = "dc1" }, First.Address);
        Assert.Contains($"Orleans cluster '{FarCluster.Id}'", await RefusalOfAsync(link), StringComparison.Ordinal);
    }

    [Fact]
    public void A_gateway_whose_name_is_unknown_and_one_that_refuses_do_not_keep_a_process_from_starting()
    {
        Assert.False(OpenWith(new() { Names = new Names() }, "nowhere.example:30000").IsUp);
        Assert.False(Open("127.0.0.1:1").IsUp);
    }

    // Nothing that Poll counts as an answer when it fails.
    private static Task UntilServedAsync(IDatacenterLink link) => Poll.UntilAsync(
        "a call",
        async () =>
        {
            var reached = link.TryGetGrain<IPingGrain>("any", out var ping);
            await (ping?.PingAsync() ?? Task.CompletedTask).WaitAsync(TimeSpan.FromSeconds(5));
            return reached;
        },
        static served => served,
        static _ => "no gateway was ever reached",
        MultiDcTestCluster.Patience);

    private async Task<string> RefusalOfAsync(IDatacenterLink link)
    {
        string? refusal = null;
        await UntilAsync(() => (refusal = link.Refusal) is not null);
        return refusal!;
    }

    private IDatacenterLink Open(params string[] gateways) => OpenWith(new(), gateways);

    private IDatacenterLink OpenWith(Reaching reaching, params string[] gateways)
    {
        var options = new MultiDcTopologyOptions
        {
            Datacenter = "dc1",
            Datacenters = [new() { Name = "dc1", Gateways = gateways, OrleansClusterId = reaching.OrleansClusterId }],
            Links = new() { PingInterval = TimeSpan.FromMilliseconds(50), PingTimeout = reaching.PingTimeout, RenewAfter = TimeSpan.FromSeconds(1) },
        };
        var loggers = LoggerFactory.Create(logging => log.AddTo(logging, "link"));
        var surroundings = new GatewaySurroundings(
            reaching.ClusterId, FarCluster.Id, options.Links, TimeProvider.System, metrics, loggers, reaching.Names);
        var links = new DatacenterLinks(options, null, surroundings, isClient: false);
        opened.Add(links);
        Assert.True(links.TryGetLink(new("dc1"), out var link));
        return link;
    }

    private Task UntilAsync(Func<bool> holds) =>
        Poll.UntilAsync("the link", () => Task.FromResult(holds()), static held => held, _ => string.Join('\n', log.Lines), MultiDcTestCluster.Patience);

    public sealed class TwoSilos : IAsyncLifetime
    {
        internal FarCluster Far { get; private set; } = null!;

        public async Task InitializeAsync() => Far = await FarCluster.StartAsync(silos: 2);

        public async Task DisposeAsync() => await Far.DisposeAsync();
    }

    private sealed record Reaching
    {
        public string? ClusterId { get; init; }

        public string OrleansClusterId { get; init; } = FarCluster.Id;

        public INameResolver Names { get; init; } = new Names();

        public TimeSpan PingTimeout { get; init; } = TimeSpan.FromMilliseconds(500);
    }

    private sealed class Names(params string[] addresses) : INameResolver
    {
        public Task<IPAddress[]> ResolveAsync(string name) => Task.FromResult<IPAddress[]>([.. addresses.Select(IPAddress.Parse)]);
    }
}
