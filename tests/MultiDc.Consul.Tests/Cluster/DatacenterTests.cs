using Microsoft.AspNetCore.Server.Kestrel.Core;
using MultiDc.Grains;

namespace MultiDc.Consul.Tests.Cluster;

[Trait("Tier", "cluster"), Collection(ThreeDatacenters.Collection)]
public sealed class DatacenterTests(ThreeDatacenters at)
{
    private const string Places = "*.Node.Datacenter";

    [Fact]
    public async Task A_lock_and_its_session_hold_in_all_datacenters()
    {
        var (holder, rival) = (await at["dc1"].CreateSessionAsync("""{"TTL":"1h"}"""), await at["dc2"].CreateSessionAsync());
        (await at["dc1"].PutAsync($"/v1/kv/leader?acquire={holder}")).Is("200 true");
        var held = await at["dc2"].GetAsync("/v1/kv/leader");
        held.Pick("0.Session").Is($"200 {holder}");
        (await at["dc2"].PutAsync($"/v1/kv/leader?acquire={rival}")).Is("200 false");
        (await at["dc2"].PutAsync($"/v1/session/renew/{holder}")).Pick("0.ID 0.Node").Is($"200 {holder} dc1");
        (await at["dc3"].GetAsync("/v1/kv/leader?dc=dc1")).Pick("0.Session").Is($"200 {holder}");

        var query = await at.Gateways["dc3"].BlockAsync($"/v1/kv/leader?index={held.Index}", at["dc3"]);
        (await at["dc2"].PutAsync($"/v1/kv/leader?release={holder}")).Is("200 true");
        (await query).Pick("0.Session").Is("200 -");
        (await at["dc2"].PutAsync($"/v1/kv/leader?acquire={rival}")).Is("200 true");
        await at["dc3"].GivenAsync($"/v1/session/destroy/{rival}");
        (await at["dc1"].GetAsync("/v1/kv/leader")).Pick("0.Session 0.LockIndex").Is("200 - 2");
    }

    [Fact]
    public async Task Services_of_the_own_datacenter_come_first_and_others_when_none_is_healthy()
    {
        foreach (var datacenter in new[] { "dc1", "dc2" })
        {
            await at[datacenter].RegisterAsync("""{"Name":"till","Check":{"TTL":"1h","Status":"passing"}}""");
        }

        (await at["dc2"].GetAsync("/v1/catalog/datacenters")).Pick("*").Is("200 [dc2,dc1,dc3]");
        (await at["dc2"].GetAsync("/v1/agent/self")).Pick("Config.Datacenter").Is("200 dc2");
        (await at["dc3"].GetAsync("/v1/catalog/services")).Pick("till").Is("200 []");
        (await at["dc3"].GetAsync("/v1/catalog/services?dc=dc3")).Pick("till").Is("200 -");
        (await at["dc3"].GetAsync("/v1/health/service/till?passing")).Pick(Places).Is("200 [dc1,dc2]");
        (await at["dc2"].GetAsync("/v1/health/service/till?dc=*")).Pick(Places).Is("200 [dc2,dc1]");
        (await at["dc2"].GetAsync("/v1/health/service/till?dc=dc1")).Pick(Places).Is("200 [dc1]");
        var local = await at["dc2"].GetAsync("/v1/health/service/till?passing");
        local.Pick(Places).Is("200 [dc2]");

        var query = await at.Gateways["dc2"].BlockAsync($"/v1/health/service/till?passing&index={local.Index}", at["dc2"]);
        await at["dc2"].GivenAsync("/v1/agent/check/fail/service:till");
        (await query).Pick(Places).Is("200 [dc1]");
        (await at["dc2"].GetAsync("/v1/health/service/till?passing&dc=dc2")).Is("200 []");
        (await at["dc2"].GetAsync("/v1/catalog/service/till")).Pick("*.Datacenter").Is("200 [dc2,dc1]");
        await at["dc2"].GivenAsync("/v1/agent/check/pass/service:till");
        (await at["dc2"].GetAsync("/v1/health/service/till?passing")).Pick(Places).Is("200 [dc2]");
    }

    [Fact]
    public async Task Rows_103_and_104_A_datacenter_that_is_cut_off_answers_500_but_serves_stale_reads()
    {
        await at["dc3"].GivenAsync("/v1/kv/cut", "1");
        await at["dc3"].RegisterAsync("""{"Name":"cut"}""");
        await using var hasty = await Gateway.StartAsync(
            at.Cluster.ClientIn("dc3"), null, static options => options.RequestTimeout = TimeSpan.FromSeconds(1));
        var api = hasty.Api.WithToken(at.AdminToken);
        await api.UntilAsync("/v1/kv/cut?stale&raw", "", "200 1");
        await api.UntilAsync("/v1/catalog/services", "cut", "200 []");

        // This is how the holder of a lock learns that he may have lost it.
        var monitor = await hasty.BlockAsync($"/v1/kv/cut?index={(await at["dc3"].GetAsync("/v1/kv/cut")).Index}&wait=10m", api);
        at.Cluster.Isolate("dc3");
        try
        {
            await api.UntilAsync("/v1/kv/cut", "", "500 No cluster leader*");
            foreach (var answer in await Task.WhenAll(
                api.GetAsync("/v1/kv/cut?consistent"), api.GetAsync("/v1/catalog/services"), api.PutAsync("/v1/kv/cut2"),
                api.PutAsync("/v1/session/create")))
            {
                $"{answer.MediaType} {answer}".Is("text/plain 500 No cluster leader*");
            }

            await Wait.UntilAsync("no leader is named", () => api.GetAsync("/v1/status/leader"), static seen => $"{seen}" == "200 \"\"");
            (string, string, string)[] reads = [("kv/cut", "0.Value", "200 MQ=="), ("health/service/cut", Places, "200 [dc3]")];
            foreach (var (route, paths, pattern) in reads)
            {
                var stale = await api.UntilAsync($"/v1/{route}?stale", paths, pattern);
                Assert.True(long.Parse(stale.Headers["X-Consul-LastContact"]) > 0, $"{route} does not tell its age");
            }

            (await monitor.WaitAsync(Wait.Patience)).Is("500 No cluster leader*");
            await at["dc1"].GivenAsync("/v1/kv/cut", "2");
        }
        finally
        {
            at.Cluster.Heal();
            await at.SettleAsync();
        }

        await api.UntilAsync("/v1/kv/cut?stale&raw", "", "200 2");
    }

    [Fact]
    public async Task More_queries_than_the_client_takes_at_once_wait_and_wake_together()
    {
        await using var gateway = await Gateway.StartAsync(
            at.Cluster.ClientIn("dc2"), listen: static listen => listen.Protocols = HttpProtocols.Http2);
        using var http = Api.CreateHttp2Client();
        var api = gateway.Api.WithToken(at.AdminToken) with { Http = http };
        var index = (await api.GivenAsync("/v1/kv/crowd/1")).Index;
        Task<Answer>[] queries = [.. Enumerable.Range(0, 2000).Select(_ => api.GetAsync($"/v1/kv/crowd/?keys&index={index}"))];
        await Wait.UntilAsync("all wait", () => gateway.Waiting + queries.Count(static query => query.IsCompleted) == queries.Length);
        await api.GivenAsync("/v1/kv/crowd/2");
        var counts = (await Task.WhenAll(queries).WaitAsync(Wait.Patience)).CountBy(static answer => answer.Pick("#"));
        string.Join(' ', counts).Is("[200 2, 2000]");
    }

    // The gateway has its default time limit, which a busy machine would pass.
    [Fact, Trait("Tier", "long")]
    public async Task Hosts_and_trees_work_with_300_ms_to_the_leader()
    {
        var near = await at.Cluster.FindLeaderAsync("consul", "version");
        await using var gateway = await Gateway.StartAsync(
            at.Cluster.ClientIn(near == "dc1" ? "dc2" : "dc1"), null,
            static options => options.RequestTimeout = new MultiDcConsulOptions().RequestTimeout);
        var far = gateway.Api.WithToken(at.AdminToken);
        await far.UntilAsync("/v1/session/list", "", "200");
        foreach (var (one, other) in new[] { ("dc1", "dc2"), ("dc1", "dc3"), ("dc2", "dc3") })
        {
            at.Cluster.Delay(one, other, TimeSpan.FromMilliseconds(150));
        }

        try
        {
            await StartHostAsync(2);
            await Task.WhenAll(Enumerable.Range(3, 19).Select(StartHostAsync));
            (await far.GetAsync("/v1/health/service/slow?passing")).Pick("#").Is("200 20");

            // Within one Orleans cluster, clients measure no round trips. They take the delay for overload, and send only 16 at once.
            await Task.WhenAll(Enumerable.Range(0, 30).Select(i => (i % 2 == 0 ? far : at[near]).GivenAsync(
                "/v1/txn", $$"""[{"KV":{"Verb":"delete-tree","Key":"slow/"} },{"KV":{"Verb":"set","Key":"slow/{{i}}"} }]""")));
            (await far.GetAsync("/v1/kv/slow/?keys")).Pick("#").Is("200 1");
            await Task.WhenAll(Enumerable.Range(2, 20).Select(i => far.From((byte)i).GivenAsync("/v1/agent/service/deregister/Slow")));
        }
        finally
        {
            at.Cluster.Heal();
        }

        async Task StartHostAsync(int number)
        {
            var host = far.From((byte)number);
            await host.GivenAsync("/v1/agent/service/deregister/Slow");
            await host.RegisterAsync("""{"Name":"Slow","Check":{"TTL":"1h","Status":"passing"}}""");
        }
    }

    [Fact]
    public async Task A_gateway_does_not_create_a_keyspace_that_was_dropped_before_its_start()
    {
        var client = at.Cluster.Client;
        await Wait.UntilAsync("it exists", () => client.CreateKeyspaceAsync("gone", 1), static result => result is Applied);

        // As 'multidc keyspace drop' does it: the keyspace can still be restored.
        await at.OperateAsync<IOperatorGrain>(static async grain => await grain.DropKeyspaceAsync("gone", null) as Unknown);
        await Wait.UntilAsync("the ring says so", () => client.GetRingAsync(), static ring => ring?.DroppedKeyspaces.Length > 0);
        await using var later = await Gateway.StartAsync(client, null, static options => options.Keyspace = "gone");
        (await later.Api.WithToken(at.AdminToken).PutAsync("/v1/kv/a")).Is("500 keyspace 'gone' was dropped*");
        Assert.DoesNotContain((await client.ListKeyspacesAsync())!, static keyspace => keyspace.Name == "gone");
    }

    [Fact]
    public async Task The_services_of_a_killed_datacenter_leave_the_list()
    {
        // The service itself stays up, and dc1 could reach it. Only its own datacenter may vouch for it.
        await using var server = await CheckedServer.StartAsync();
        var lost = await at.Cluster.FindLeaderAsync("consul", "version");
        var other = lost == "dc1" ? "dc2" : "dc1";
        var check = $$"""{"HTTP":"{{server.Url}}","Interval":"1s","Timeout":"2s"}""";
        await at[other].RegisterAsync($$"""{"Name":"shop","ID":"stays","Check":{{check}} }""");
        await at[lost].RegisterAsync($$"""{"Name":"shop","ID":"http","Check":{{check}} }""");
        await at[lost].RegisterAsync("""{"Name":"shop","ID":"ttl","Check":{"TTL":"5s"}}""");
        await Wait.UntilAsync("all pass", async () =>
        {
            await at[lost].GivenAsync("/v1/agent/check/pass/service:ttl");
            return await at[other].GetAsync("/v1/health/service/shop?passing&dc=*");
        }, static seen => seen["*.Service.ID"] == "[stays,http,ttl]");
        var session = await at[lost].CreateSessionAsync("""{"TTL":"1h"}""");
        var query = await at.Gateways[other].BlockAsync(
            $"/v1/kv/kept?raw&index={(await at[lost].GivenAsync($"/v1/kv/kept?acquire={session}", "1")).Index}", at[other]);

        var killed = at.Cluster.KillAsync(lost);
        try
        {
            await at.Gateways[lost].DisposeAsync();
            await at[other].UntilAsync("/v1/health/service/shop?passing&dc=*", "*.Service.ID", "200 [stays]");
            await at[other].GivenAsync($"/v1/session/renew/{session}");
            await at[other].GivenAsync($"/v1/kv/kept?acquire={session}", "2");
            (await query).Is("200 2");
        }
        finally
        {
            await killed;
            await at.Cluster.RestartAsync(lost);
            await at.StartGatewayAsync(lost);
            await at.SettleAsync();
        }

        await at[other].UntilAsync("/v1/health/service/shop?passing&dc=*", "*.Service.ID", "200 [stays,http]");
        await at[other].GivenAsync("/v1/agent/service/deregister/stays");
        await at[lost].GivenAsync("/v1/agent/service/deregister/http");
    }
}
