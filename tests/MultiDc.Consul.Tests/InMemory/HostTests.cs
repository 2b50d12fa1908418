using MultiDc.Consul.Services;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>Several hosts use one gateway as their agent. They need Linux, where all of 127.0.0.0/8 is loopback.</summary>
[Trait("Tier", "cluster")]
public sealed class HostTests : MemoryTests
{
    private const string Orders = """{"Name":"orders","ID":"o","Port":8080,"Check":{"TTL":"1h"}}""";
    private const string Pass = "/v1/agent/check/pass/service:o";
    private const string Deregister = "/v1/agent/service/deregister/o";

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public async Task Two_hosts_with_one_id_keep_their_own_instances(byte healthy, byte failing)
    {
        await Api.From(2).RegisterAsync(Orders);
        await Api.From(3).GivenAsync(Deregister);
        await Api.From(3).RegisterAsync(Orders);
        await Api.From(failing).RegisterAsync(Orders);
        await Api.From(healthy).GivenAsync(Pass);
        await Api.From(failing).GivenAsync("/v1/agent/check/fail/service:o");
        (await NodesAsync("")).Is("[127.0.0.3,127.0.0.2]");
        (await NodesAsync("?passing")).Is($"[127.0.0.{healthy}]");
        (await Api.From(failing).GetAsync("/v1/agent/checks")).Pick("service:o.Status").Is("200 critical");
        (await Api.PutAsync("/v1/catalog/deregister", """{"Node":"dc1","ServiceID":"o"}""")).Is("400 several hosts *");

        await Api.From(failing).GivenAsync(Deregister);
        await Api.From(failing).GivenAsync(Deregister);
        (await Api.From(failing).PutAsync(Pass)).Is("404 *");
        (await Api.From(failing).GetAsync("/v1/agent/service/o")).Is("404 *");
        await Api.GivenAsync("/v1/catalog/register", """{"Node":"dc1","SkipNodeUpdate":true,"Service":{"Service":"orders","ID":"o"}}""");
        await Api.From(healthy).GivenAsync(Pass);
        (await NodesAsync("")).Is($"[127.0.0.{healthy}]");
    }

    [Fact]
    public async Task Hosts_that_register_one_id_at_once_are_all_listed()
    {
        await Api.From(2).RegisterAsync(Orders);
        await Task.WhenAll(Enumerable.Range(3, 29).Select(async host =>
        {
            await Api.From((byte)host).GivenAsync(Deregister);
            await Api.From((byte)host).RegisterAsync(Orders);
        }));
        (await Api.GetAsync("/v1/health/service/orders")).Pick("#").Is("200 30");
    }

    [Fact]
    public async Task Another_host_removes_the_only_instance_of_an_id_and_undoes_that_by_registering_the_id()
    {
        await Api.From(2).RegisterAsync(Orders);
        await Api.From(2).GivenAsync(Pass);
        await Api.From(2).GivenAsync("/v1/agent/service/maintenance/o?enable=true");
        (await Api.From(3).GetAsync("/v1/agent/service/o")).Pick("Port").Is("200 8080");
        await Api.From(3).GivenAsync("/v1/agent/check/deregister/service:o");
        await Api.From(3).GivenAsync(Deregister);
        await Api.From(4).RegisterAsync(Orders);
        (await NodesAsync("")).Is("[127.0.0.4]");

        await using var other = await Gateway.StartAsync(Memory.Store.Client, Memory.Time);
        await other.Api.From(3).RegisterAsync(Orders);
        (await NodesAsync("")).Is("[127.0.0.2,127.0.0.3,127.0.0.4]");
        (await Api.GetAsync("/v1/health/node/127.0.0.2")).Pick("*.Status").Is("200 [passing,critical]");
        Assert.Contains(Memory.Gateway.Log.Lines, static line => line.Contains("127.0.0.3 has deregistered"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_removal_stays_if_the_own_host_repeats_it_or_after_some_minutes(bool isRepeated)
    {
        await Api.From(2).RegisterAsync(Orders);
        await Api.From(3).GivenAsync(Deregister);
        await (isRepeated ? (Task)Api.From(2).GivenAsync(Deregister) : Memory.AdvanceUntilAsync(
            "the removal has expired", TimeSpan.FromMinutes(1),
            () => Memory.Store.Client.CountAsync("consul", KeyInterval.OfPrefix("removal/")), static count => count == 0));
        await Api.From(3).RegisterAsync(Orders);
        (await NodesAsync("")).Is("[127.0.0.3]");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Each_host_has_its_own_checks_without_a_service(bool deregistersFirst)
    {
        foreach (var host in new byte[] { 2, 3, 4 })
        {
            await (deregistersFirst ? Api.From(host).GivenAsync("/v1/agent/check/deregister/disk") : Task.CompletedTask);
            await Api.From(host).GivenAsync("/v1/agent/check/register", """{"Name":"disk","TTL":"1h"}""");
        }

        await Api.From(3).GivenAsync("/v1/agent/check/pass/disk");
        (await Api.GetAsync("/v1/health/state/critical")).Pick("*.Node").Is("200 [127.0.0.4,127.0.0.2]");
        (await Api.From(2).GetAsync("/v1/agent/checks")).Pick("disk.Status").Is("200 critical");
        await Api.From(3).GivenAsync("/v1/agent/check/deregister/disk");
        await Api.From(4).GivenAsync("/v1/agent/check/deregister/disk");
        (await Api.From(3).PutAsync("/v1/agent/check/pass/disk")).Is("404 *");
        (await Api.GetAsync("/v1/health/node/127.0.0.2")).Pick("*.Status").Is("200 [critical]");
        await Api.GivenAsync("/v1/catalog/deregister", """{"Node":"127.0.0.2"}""");
        (await Api.GetAsync("/v1/catalog/nodes")).Pick("*.Node").Is("200 [dc1]");
        (await Api.GetAsync("/v1/health/state/any")).Is("200 []");
    }

    [Theory]
    [InlineData("check/deregister/alive", "", "x", "[o,x]", "[1,3]")]
    [InlineData("service/deregister/o", "o", "o", "[o,o]", "[3,2]")]
    [InlineData("service/deregister/o", "p", "o", "[o,p]", "[3,2]")]
    public async Task Undoing_a_removal_keeps_what_is_newer(string removal, string meanwhile, string own, string ids, string ports)
    {
        await RegisterAsync(2, "o", 1);
        await Api.From(3).GivenAsync($"/v1/agent/{removal}");
        await (meanwhile.Length > 0 ? RegisterAsync(2, meanwhile, 2) : Task.CompletedTask);
        await RegisterAsync(3, own, 3);
        (await Api.GetAsync("/v1/health/service/orders")).Pick("*.Checks.0.ServiceID *.Service.Port").Is($"200 {ids} {ports}");

        Task RegisterAsync(byte host, string id, int port) =>
            Api.From(host).RegisterAsync($$"""{"Name":"orders","ID":"{{id}}","Port":{{port}},"Check":{"CheckID":"alive","TTL":"1h"} }""");
    }

    [Fact]
    public async Task A_node_is_named_by_the_address_that_clients_call()
    {
        await Api.From(2).RegisterAsync(Orders);
        await Api.From(2).RegisterAsync("""{"Name":"orders","ID":"p","Address":"Web-7.example"}""");
        await Api.From(3).RegisterAsync("""{"Name":"orders","ID":"p","Address":"Web-7.example"}""");
        (await NodesAsync("?near=web-7.example")).Is("[Web-7.example,127.0.0.2]");
        (await Api.GetAsync("/v1/catalog/nodes")).Pick("*.Node").Is("200 [dc1,127.0.0.2,Web-7.example]");
        (await Api.GetAsync("/v1/health/node/127.0.0.2")).Pick("*.Node").Is("200 [127.0.0.2]");
        (await Api.GetAsync("/v1/catalog/node/WEB-7.example")).Pick("Services.#").Is("200 1");
        (await Api.GetAsync("/v1/catalog/node/dc1")).Pick("Services.#").Is("200 2");
        await Api.CreateSessionAsync("""{"Node":"127.0.0.2"}""");
        await Api.From(9).GivenAsync(Pass);
        await Api.GivenAsync("/v1/catalog/deregister", """{"Node":"127.0.0.2","ServiceID":"o"}""");
        (await NodesAsync("")).Is("[Web-7.example]");
    }

    [Fact]
    public async Task A_registration_of_0_3_0_keeps_its_key_and_any_host_can_remove_it()
    {
        var earlier = await StoreAsync("dc1", "127.0.0.2");
        await Api.From(2).RegisterAsync(Orders);
        Assert.Equal(earlier.Key, (await Memory.Store.Client.ScanAsync("consul", "service/").SingleAsync()).KeyText());
        await StoreAsync("dc1", "127.0.0.2");
        (await NodesAsync("")).Is("[127.0.0.2]");
        await Api.From(3).GivenAsync(Deregister);
        (await NodesAsync("")).Is("[]");
    }

    [Fact]
    public async Task With_ids_that_span_the_datacenter_any_host_replaces_and_removes()
    {
        await using var gateway = await Gateway.StartAsync(Memory.Store.Client, null, static options => options.IdsSpanDatacenter = true);
        await gateway.Api.From(2).RegisterAsync(Orders);
        await gateway.Api.From(3).RegisterAsync(Orders);
        (await NodesAsync("")).Is("[127.0.0.3]");
        await gateway.Api.From(4).GivenAsync(Deregister);
        (await NodesAsync("")).Is("[]");
    }

    [Fact]
    public async Task Loopback_stands_for_the_machine_of_the_gateway_and_never_fills_in()
    {
        await using var gateway = await Gateway.StartAsync(Memory.Store.Client, null, static options => options.HostAddress = "192.0.2.1");
        await StoreAsync("dc2", "127.0.0.1");
        await gateway.Api.RegisterAsync(Orders);
        (await gateway.Api.GetAsync("/v1/health/service/orders")).Pick("*.Node.Address").Is("200 [192.0.2.1]");
        (await gateway.Api.GetAsync("/v1/health/service/orders?dc=*")).Pick("#").Is("200 2");
    }

    [Fact]
    public async Task Other_datacenters_fill_in_for_Fabio_and_not_for_Prometheus()
    {
        await StoreAsync("dc2", "192.0.2.2");
        (await Api.GetAsync("/v1/health/state/any")).Pick("*.Node").Is("200 [192.0.2.2]");
        (await Api.GetAsync("/v1/health/state/critical")).Is("200 []");
        (await NodesAsync("?stale=&wait=120000ms")).Is("[]");
        await Api.RegisterAsync(Orders);
        await Api.GivenAsync(Pass);
        (await Api.GetAsync("/v1/health/state/any")).Pick("*.Node").Is("200 [127.0.0.1]");
    }

    private async Task<string> NodesAsync(string query) => (await Api.GetAsync($"/v1/health/service/orders{query}"))["*.Node.Node"];

    private async Task<Registration> StoreAsync(string datacenter, string address)
    {
        var one = new Registration(datacenter, datacenter, "orders", "o")
        {
            NodeAddress = address,
            Checks = [new("service:o", "", CheckKind.Ttl) { Interval = TimeSpan.FromHours(1) }],
        };
        await Memory.Store.Client.BatchAsync("consul", [], [Do.PutBytes(one.Key, one.ToBytes()), Do.Put("version", "")]);
        return one;
    }
}
