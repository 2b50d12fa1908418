namespace MultiDc.Consul.Tests.InMemory;

public sealed class CatalogTests : MemoryTests
{
    private const string Ids = "*.Service.ID";

    [Theory]
    [InlineData("PUT", "kv/a?ns=team", "400 *\"ns\"*")]
    [InlineData("PUT", "kv/a?partition=team", "400 *\"partition\"*")]
    [InlineData("GET", "health/service/w?peer=other", "400 *\"peer\"*")]
    [InlineData("GET", "health/service/w?sameness-group=all", "400 *\"sameness-group\"*")]
    [InlineData("PUT", "kv/a?ns=default&partition=default&peer=", "200 true")]
    public async Task A_request_for_another_namespace_or_peer_is_refused_by_name(string method, string route, string answer) =>
        (await Api.SendAsync(method, $"/v1/{route}")).Is(answer);

    [Fact]
    public async Task A_service_that_is_critical_too_long_goes_but_never_early()
    {
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"10s","DeregisterCriticalServiceAfter":"2m"}}""");
        await Api.RegisterAsync("""{"Name":"w","ID":"stays","Check":{"TTL":"10s"}}""");

        // A pass after 100 s starts the count anew.
        for (var step = 0; step < 10; step++)
        {
            Memory.Time.Advance(TimeSpan.FromSeconds(10));
            (await Api.GetAsync("/v1/health/service/w")).Pick("#").Is("200 2");
        }

        await Api.GivenAsync("/v1/agent/check/pass/service:w");
        var passedAt = Memory.Time.GetUtcNow();
        await Memory.AdvanceUntilAsync(
            "it goes", TimeSpan.FromSeconds(5), () => Api.GetAsync("/v1/health/service/w"), static seen => seen[Ids] == "[stays]");
        Assert.True(Memory.Time.GetUtcNow() - passedAt >= TimeSpan.FromSeconds(130), $"gone after {Memory.Time.GetUtcNow() - passedAt}");
    }

    [Fact]
    public async Task A_service_that_registers_again_keeps_its_status()
    {
        await Api.RegisterAsync("""{"Name":"w","Tags":["replica"],"Check":{"TTL":"10s"}}""");
        await Api.GivenAsync("/v1/agent/check/pass/service:w");
        await Api.RegisterAsync("""{"Name":"w","Tags":["primary"],"Check":{"TTL":"10s"}}""");
        (await Api.GetAsync("/v1/health/service/w?passing")).Pick("*.Service.Tags").Is("200 [[primary]]");
    }

    [Fact]
    public async Task An_id_that_registers_under_another_name_leaves_the_old_one()
    {
        await Api.RegisterAsync("""{"Name":"old","ID":"x"}""");
        await Api.RegisterAsync("""{"Name":"new","ID":"x"}""");
        (await Api.GetAsync("/v1/catalog/services")).Is("""200 {"new":[]}""");
    }

    [Fact]
    public async Task Heartbeats_wake_nobody_but_their_end_does()
    {
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"10s"}}""");
        await Api.GivenAsync("/v1/agent/check/pass/service:w");
        var index = (await Api.GetAsync("/v1/health/service/w?passing")).Index;
        var query = await Memory.Gateway.BlockAsync($"/v1/health/service/w?passing&index={index}");
        for (var beat = 0; beat < 5; beat++)
        {
            Memory.Time.Advance(TimeSpan.FromSeconds(9));
            await Api.GivenAsync("/v1/agent/check/pass/service:w");
        }

        await Api.RegisterAsync("""{"Name":"w2"}""");
        Memory.Time.Advance(TimeSpan.FromSeconds(11));
        (await query.WaitAsync(Wait.Patience)).Is("200 []");
    }

    [Fact]
    public async Task A_check_of_its_own_joins_a_service_and_leaves_it()
    {
        await Api.RegisterAsync("""{"Name":"w"}""");
        await Api.GivenAsync("/v1/agent/check/register", """{"Name":"disk","ServiceID":"w","TTL":"1h"}""");
        (await Api.GetAsync("/v1/health/service/w?passing")).Is("200 []");
        await Api.GivenAsync("/v1/agent/check/warn/disk");
        (await Api.GetAsync("/v1/health/state/warning")).Pick("*.CheckID").Is("200 [disk]");
        await Api.GivenAsync("/v1/agent/check/deregister/disk");
        (await Api.GetAsync("/v1/health/service/w?passing")).Pick(Ids).Is("200 [w]");
    }

    [Fact]
    public async Task The_check_of_a_registered_node_counts_for_its_services()
    {
        await Api.GivenAsync("/v1/catalog/register", """
            {"Node":"db","Address":"192.0.2.7","NodeMeta":{"rack":"a"},"Service":{"Service":"sql","ID":"sql1","Port":5432},
             "Check":{"CheckID":"ping","Name":"ping","Status":"passing"}}
            """);
        await Api.RegisterAsync("""{"Name":"sql","ID":"sql2"}""");
        Memory.Time.Advance(TimeSpan.FromDays(2));
        (await Api.GetAsync("/v1/health/service/sql?passing&node-meta=rack:a"))
            .Pick($"{Ids} 0.Node.Node 0.Node.Address 0.Checks.*.CheckID").Is("200 [sql1] db 192.0.2.7 [ping]");
        (await Api.GetAsync("/v1/catalog/service/sql?node-meta=rack:a&node-meta=row:1")).Is("200 []");
        (await Api.GetAsync("/v1/catalog/nodes?node-meta=rack:a")).Pick("*.Node").Is("200 [db]");
        (await Api.GetAsync("/v1/agent/services")).Pick("# sql2.ID").Is("200 1 sql2");

        await Api.GivenAsync("/v1/catalog/register", """
            {"Node":"db","Address":"192.0.2.7","Check":{"CheckID":"ping","Name":"ping","Status":"critical"}}
            """);
        (await Api.GetAsync("/v1/health/service/sql?passing")).Pick(Ids).Is("200 [sql2]");
        await Api.GivenAsync("/v1/catalog/deregister", """{"Node":"db","CheckID":"ping"}""");
        (await Api.GetAsync("/v1/health/service/sql?passing")).Pick("#").Is("200 2");
        await Api.GivenAsync("/v1/catalog/deregister", """{"Node":"db"}""");
        (await Api.GetAsync("/v1/health/service/sql")).Pick(Ids).Is("200 [sql2]");
        (await Api.GetAsync("/v1/catalog/node/db")).Is("200 null");
    }

    [Theory]
    [InlineData("health/service/w", "Service.Meta.version == \"2\"", Ids, "[b]")]
    [InlineData("health/service/w", "\"blue\" in Service.Tags and Service.Port != 82", Ids, "[a]")]
    [InlineData("health/service/w", "Checks.Status == passing or not (Service.Tags is not empty)", Ids, "[a]")]
    [InlineData("catalog/service/w", "ServiceID matches \"^b\"", "*.ServiceID", "[b]")]
    [InlineData("health/checks/w", "Status != passing", "*.ServiceID", "[b]")]
    [InlineData("agent/services", "Port == 82", "# b.ID", "1 b")]
    [InlineData("agent/checks", "ServiceID == a", "# service:a.Status", "1 passing")]
    [InlineData("catalog/services", "ServiceMeta.version == \"3\"", "#", "0")]
    [InlineData("catalog/nodes", "Node == elsewhere", "#", "0")]
    public async Task A_filter_selects(string route, string filter, string paths, string expected)
    {
        await RegisterTwoAsync();
        (await Api.GetAsync($"/v1/{route}?filter={Uri.EscapeDataString(filter)}")).Pick(paths).Is($"200 {expected}");
    }

    [Fact]
    public async Task Prometheus_gets_targets_with_the_labels_of_Consul()
    {
        var none = await Api.GetAsync("/v1/prometheus/targets");
        $"{none.MediaType} {none}".Is("application/json 200 []");
        await RegisterTwoAsync();
        (await Api.GetAsync("/v1/prometheus/targets")).Pick("*.targets").Is("200 [[192.0.2.1:81],[[2001:db8::2]:82]]");
        string[] labels = ["service", "service_id", "tags", "dc", "health", "service_metadata_version"];
        (await Api.GetAsync("/v1/prometheus/targets?tag=new"))
            .Pick(string.Join(' ', labels.Select(static label => $"*.labels.__meta_consul_{label}")))
            .Is("200 [w] [b] [,blue,new,] [dc1] [critical] [2]");
        (await Api.GetAsync("/v1/prometheus/targets?passing")).Pick("*.targets").Is("200 [[192.0.2.1:81]]");
        (await Api.GetAsync("/v1/prometheus/targets?filter=Service.Port==81")).Pick("*.targets").Is("200 [[192.0.2.1:81]]");
    }

    private async Task RegisterTwoAsync()
    {
        await Api.RegisterAsync(
            """{"Name":"w","ID":"a","Address":"192.0.2.1","Port":81,"Tags":["blue"],"Check":{"TTL":"1h","Status":"passing"}}""");
        await Api.RegisterAsync("""
            {"Name":"w","ID":"b","Address":"2001:db8::2","Port":82,"Tags":["blue","new"],"Meta":{"version":"2"},"Check":{"TTL":"1h"}}
            """);
    }
}
