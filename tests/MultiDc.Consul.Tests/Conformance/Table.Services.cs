using System.Text.Json.Nodes;

namespace MultiDc.Consul.Tests.Conformance;

internal sealed partial class Table
{
    private const string Register = "/v1/agent/service/register";
    private const string OldClients = "Patroni and the Python client still send GET";

    private async Task ServicesAsync()
    {
        Row(80, "a registration in lower case",
            await api.PutAsync(Register, """{"name":"w","id":"w/1","port":80,"tags":["a"],"check":{"ttl":"10m"}}"""), "200");
        Row(81, "a check begins as critical", await CheckAsync("service:w/1", "Status"), "200 critical");
        Row(82, "the instance", await SyncedAsync("/v1/health/service/w", "*.Service.ID *.Service.Port", "200 [w/1] [80]"));
        Row(82, "it does not pass", await PickAsync("/v1/health/service/w?passing", "#"), "200 0");
        Differs(82, "its checks", await PickAsync("/v1/health/service/w", "0.Checks.*.CheckID"), "200 [service:w/1]",
            "200 [serfHealth,service:w/1]", "there are no agents whose health could be checked");
        Row(83, "pass", await api.PutAsync("/v1/agent/check/pass/service:w/1?note=ok"), "200");
        Row(83, "the instance passes", await SyncedAsync("/v1/health/service/w?passing", "#", "200 1"));
        Row(83, "the note is the output", await CheckAsync("service:w/1", "Output"), "200 ok");
        Row(84, "an escaped id", await api.PutAsync("/v1/agent/check/fail/service%3Aw%2F1"), "200");
        Row(84, "the check fails", await CheckAsync("service:w/1", "Status"), "200 critical");
        var passed = await api.GetAsync("/v1/agent/check/pass/service:w/1");
        Differs(84, "pass by GET", $"{passed.Status} {await CheckAsync("service:w/1", "Status")}", "200 200 passing", "405 200 critical",
            OldClients);
        Row(86, "update", await api.PutAsync("/v1/agent/check/update/service:w/1", """{"Status":"warning","Output":"o"}"""), "200");
        Row(86, "status and output", await CheckAsync("service:w/1", "Status", "Output"), "200 warning o");
        Row(86, "a warning does not pass", await SyncedAsync("/v1/health/service/w?passing", "#", "200 0"));
        Differs(87, "an unknown check", await api.PutAsync("/v1/agent/check/pass/nope"), "404 *nope*", "500 *nope*",
            "later releases of Consul say 404 too");

        await api.RegisterAsync("""{"Name":"two","Checks":[{"TTL":"10m"},{"TTL":"10m","Status":"passing"}]}""");
        Row(88, "several checks are numbered", await CheckAsync("service:two:1", "ServiceID", "Status"), "200 two critical");
        Row(89, "a check begins with its Status", await CheckAsync("service:two:2", "ServiceID", "Status"), "200 two passing");
        Row(90, "no name", await api.PutAsync(Register, """{"Port":80}"""), "400 Missing service nam*");
        Differs(91, "a check of an unknown service",
            await api.PutAsync("/v1/agent/check/register", """{"Name":"c","TTL":"10m","ServiceID":"nope"}"""), "400 *nope*", "500 *nope*",
            Retried);
        Row(92, "maintenance", await api.PutAsync("/v1/agent/service/maintenance/two?enable=true&reason=r"), "200");
        Row(92, "it is a check", await CheckAsync("_service_maintenance:two", "Name", "Status", "Notes"),
            "200 Service Maintenance Mode critical r");
        await api.GivenAsync("/v1/agent/service/maintenance/two?enable=false");
        Row(92, "its end", await CheckAsync("_service_maintenance:two", "Status"), "200 -");

        Differs(100, "deregister by GET", (await api.GetAsync("/v1/agent/service/deregister/two")).Status, "200", "405", OldClients);
        Row(100, "deregister", await api.PutAsync("/v1/agent/service/deregister/w/1"), "200");
        Row(100, "deregister again", await api.PutAsync("/v1/agent/service/deregister/w/1"), "200");
        Row(100, "its check is gone", await CheckAsync("service:w/1", "Status"), "200 -");
        Row(100, "the instance is gone", await SyncedAsync("/v1/health/service/w", "#", "200 0"));
    }

    private async Task CatalogAsync()
    {
        await api.RegisterAsync("""{"Name":"u","ID":"u1","Tags":["a"]}""");
        await api.RegisterAsync("""{"Name":"bare"}""");
        Row(93, "services with their tags", await SyncedAsync("/v1/catalog/services", "u bare", "200 [a] []"));
        var index = (await ReadAsync("/v1/catalog/services")).Index;
        var query = await target.BlockAsync($"/v1/catalog/services?index={index}&wait=300000ms&stale=");
        await ChangeAnotherKeyAsync("x2");
        Row(95, "a key does not wake the catalog", !query.IsCompleted);
        await api.RegisterAsync("""{"Name":"v","ID":"v1","Tags":["a","b"]}""");
        var woken = await AtOnceAsync(query);
        Row(94, "a registration wakes it", $"{woken.Pick("v.#")} {woken.Index > index}", "200 2 True");
        await api.RegisterAsync("""{"Name":"v","ID":"v2","Tags":["a"]}""");
        Row(96, "one tag", await SyncedAsync("/v1/health/service/v?tag=a", "*.Service.ID", "200 [v1,v2]"));
        Row(96, "all tags must be there", await PickAsync("/v1/health/service/v?tag=a&tag=b", "*.Service.ID"), "200 [v1]");
        string[] filters = ["Checks.Status != critical", "Service.ID matches `^v[[:digit:]]$`", "Service.EnableTagOverride == False"];
        foreach (var filter in filters)
        {
            Row(96, filter, await PickAsync($"/v1/health/service/v?filter={Uri.EscapeDataString(filter)}", "*.Service.ID"), "200 [v1,v2]");
        }

        Row(97, "the health of an unknown service", await PickAsync("/v1/health/service/none", "#"), "200 0");
        Row(97, "an unknown service", await PickAsync("/v1/catalog/service/none", "#"), "200 0");
        Row(98, "an unknown node", await ReadAsync("/v1/catalog/node/none"), "200 null");
        Row(99, "an unknown datacenter", await ReadAsync("/v1/catalog/service/v?dc=nowhere"), "500 No path to datacente*");
    }

    private async Task ProtocolAsync()
    {
        var self = await api.GetAsync("/v1/agent/self");
        Row(101, "the agent names its datacenter and node", self.Pick("Config.Datacenter Config.NodeName"), "200 dc1 dc1");
        Row(101, "only objects at the top", self.Json!.AsObject().All(static member => member.Value is JsonObject));
        Row(102, "the leader", await api.GetAsync("/v1/status/leader"), "200 \"*:*\"");
        Row(102, "the peers", (await api.GetAsync("/v1/status/peers")).Pick("0"), "200 *:*");
        Row(102, "the datacenters", (await api.GetAsync("/v1/catalog/datacenters")).Pick("0"), "200 dc1");
        var acl = await api.GetAsync("/v1/acl/list");
        Row(105, "no ACLs", $"{acl.MediaType} {acl}", "text/plain 401 ACL support disable*");
        var post = await api.SendAsync("POST", "/v1/kv/a");
        Row(106, "a wrong method", $"{post.Status} {post.Headers.GetValueOrDefault("Allow")}", "405*PUT*");

        await api.GivenAsync("/v1/kv/q", "x");
        var (plain, pretty) = (await ReadAsync("/v1/kv/q"), await ReadAsync("/v1/kv/q?pretty"));
        Row(107, "pretty indents the same JSON", pretty.Text.Contains("\n  ") && JsonNode.DeepEquals(plain.Json, pretty.Json));
        Row(107, "the headers of a read", $"{plain.Headers["X-Consul-KnownLeader"]} {plain.Headers["X-Consul-LastContact"]}", "true 0");
    }

    private async Task<string> CheckAsync(string id, params string[] members) =>
        (await api.GetAsync("/v1/agent/checks")).Pick(string.Join(' ', members.Select(member => $"{id}.{member}")));

    // Consul's agent tells the catalog a moment later. MultiDc must show it at once.
    private async Task<bool> SyncedAsync(string route, string paths, string pattern) =>
        Like.Matches(pattern, (target.IsMultiDc ? await ReadAsync(route) : await api.UntilAsync(route, paths, pattern)).Pick(paths));
}
