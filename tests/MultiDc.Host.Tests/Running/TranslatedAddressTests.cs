using System.Net;
using MultiDc.Client;
using MultiDc.Testing.Links;

namespace MultiDc.Host.Tests.Running;

[Collection(Alone.Name)]
[Trait("Tier", "system")]
public sealed class TranslatedAddressTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("127.0.0.2", "0.0.0.0", "127.0.0.1")]
    [InlineData("::1", "::", "127.0.0.1")]
    [InlineData("::1", "", "[::1]")]
    public async Task A_silo_answers_wherever_it_listens(string address, string listenAddress, string dialed)
    {
        var ports = FreePorts.Find();
        await using var silo = await StartAsync(
            ports, $"Silo:Address={address}", $"Silo:ListenAddress={listenAddress}", "MultiDc:Insecure=true");
        await RealCommand.RunAsync(folder.Path, "bootstrap", "--gateway", $"{dialed}:{ports.Gateway}", "--timeout", "60");
        await AddAsync($"{dialed}:{ports.Gateway}");
    }

    [Fact]
    public async Task Two_silos_work_behind_one_load_balancer_on_another_port()
    {
        var (first, second) = (FreePorts.Find(), FreePorts.Find());
        await using var primary = await StartAsync(first, "Silo:ProbeTimeout=00:00:30");
        await using var other = await StartAsync(second, "Silo:ProbeTimeout=00:00:30", "Silo:Name=b", $"Silo:PrimarySiloPort={first.Silo}");
        await using var balancer = new TcpBalancer(
            new(IPAddress.Loopback, 0), () => [new(IPAddress.Loopback, first.Gateway), new(IPAddress.Loopback, second.Gateway)]);
        await AddAsync($"{balancer.Endpoint}");
        await AddAsync($"{balancer.Endpoint}");

        await using var client = await MultiDcConnection.ConnectAsync($"Gateways=dc1={balancer.Endpoint};Timeout=60");
        Assert.Equal("2", await client.Keyspace("default").GetStringAsync("count"));
    }

    [Fact]
    public async Task A_client_leaves_another_system_when_its_address_leads_to_the_right_one()
    {
        var (wrong, right) = (FreePorts.Find(), FreePorts.Find());
        await using var staging = await StartAsync(wrong, "MultiDc:ClusterId=staging");
        await using var shop = await StartAsync(right, "MultiDc:ClusterId=shop");
        var target = wrong;
        await using var balancer = new TcpBalancer(new(IPAddress.Loopback, 0), () => [new(IPAddress.Loopback, target.Gateway)]);
        await using var client = MultiDcConnection.Create(
            new() { ClusterId = "shop", Datacenter = "dc1", Datacenters = [new() { Name = "dc1", Gateways = [$"{balancer.Endpoint}"] }] });
        await PutUntilAsync(static result => $"{result}".Contains("belongs to system 'staging'"));

        target = right;
        await PutUntilAsync(static result => result is Applied);

        Task PutUntilAsync(Func<WriteResult, bool> good) => Testing.Cluster.Poll.UntilAsync(
            "a put", async () => await client.PutAsync("default", "a", "1"), good, static result => $"{result}", TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task A_client_uses_only_one_of_two_systems_with_the_same_name_even_when_that_one_is_gone()
    {
        var (first, second) = (FreePorts.Find(), FreePorts.Find());
        await using var a = await StartAsync(first);
        await using var b = await StartAsync(second);
        await using var ofA = await MultiDcConnection.ConnectAsync($"Gateways=dc1=127.0.0.1:{first.Gateway};Timeout=60");
        await using var ofB = await MultiDcConnection.ConnectAsync($"Gateways=dc1=127.0.0.1:{second.Gateway};Timeout=60");
        await using var client = await MultiDcConnection.ConnectAsync(
            $"Gateways=dc1=127.0.0.1:{first.Gateway},dc1=127.0.0.1:{second.Gateway};ClusterId=multidc;Timeout=60");

        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => client.Keyspace("default").PutAsync($"key/{number}", "1")));

        long[] counts = [await ofA.Keyspace("default").CountAsync("key/"), await ofB.Keyspace("default").CountAsync("key/")];
        Assert.Equal([0, 100], counts.Order());
        var (used, other) = counts[0] > 0 ? (a, ofB) : (b, ofA);
        await used.StopAsync();
        Assert.IsNotType<Applied>(await client.PutAsync("default", "key/late", "1", timeout: TimeSpan.FromSeconds(3)), exactMatch: false);
        Assert.Equal(0, await other.Keyspace("default").CountAsync("key/"));
    }

    [Theory]
    [InlineData("Silo:Address=0.0.0.0", "set Silo:ListenAddress to 0.0.0.0")]
    [InlineData("Silo:Address=::", "set Silo:ListenAddress to ::")]
    [InlineData("Silo:ListenAddress=any", "Silo:ListenAddress 'any' is not an IP address")]
    [InlineData("Web:Address=fd00::5:18090", "in brackets")]
    [InlineData("Dns:Address=fd00:1:2:3:4:5:6:7:8600", "in brackets")]
    public async Task A_wrong_address_is_explained(string setting, string remedy)
    {
        var (exitCode, _, error) = await RunningSilo.FailAsync(folder.Path, RunningSilo.Settings(FreePorts.Find(), folder.New(), setting));
        Assert.Equal(78, exitCode);
        Assert.Contains(remedy, error);
    }

    [Fact]
    public async Task A_port_that_looks_like_the_end_of_an_IPv6_address_gets_a_hint()
    {
        await using var silo = RunningSilo.Begin(
            folder.Path, RunningSilo.Settings(FreePorts.Find(), folder.New(), "Dns:Address=2001:db8::5:8600", "MultiDc:Insecure=true"));
        await silo.SaysAsync("does not have");
        await silo.StopAsync();
        Assert.Contains("[2001:db8::5]:8600", silo.Out);
    }

    [Fact]
    public async Task Without_IPv6_its_wildcard_means_all_IPv4_addresses()
    {
        var settings = RunningSilo.Settings(FreePorts.Find(), folder.New(), "Dns:Address=[::]:0", "MultiDc:Insecure=true");
        await using var silo = new TestProcess(TestProcess.Dotnet, [RealCommand.Assembly, "run", .. settings])
        {
            Folder = folder.Path,
            Environment = { ["DOTNET_SYSTEM_NET_DISABLEIPV6"] = "1" },
        }.Start();
        Assert.StartsWith("DNS is at 0.0.0.0:", await silo.WaitForLineAsync("DNS is at"));
    }

    private Task<RunningSilo> StartAsync(FreePorts ports, params string[] settings) =>
        RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(ports, folder.New(), settings));

    private async Task AddAsync(string gateway)
    {
        var (exitCode, _, error) = await RealCommand.RunAsync(folder.Path, "add", "count", "1", "--gateway", gateway, "--timeout", "60");
        Assert.True(exitCode == 0, error);
    }
}
