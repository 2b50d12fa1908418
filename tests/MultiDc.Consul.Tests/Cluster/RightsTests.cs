using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Consul.Tests.Cluster;

/// <summary>The gateways' own clients are administrators. So only the routes stand between a visitor and the data.</summary>
[Trait("Tier", "cluster"), Collection(ThreeDatacenters.Collection)]
public sealed class RightsTests(ThreeDatacenters at)
{
    private static readonly string[] ListsOfServices =
    [
        "catalog/services", "catalog/node/dc1", "health/state/any", "health/node/dc1", "agent/services", "agent/checks",
        "prometheus/targets",
    ];

    // Who may, besides the administrator: r reads and w writes kv/app/, s reads and t writes service/web/. Bodies have single quotes.
    private static readonly (string May, string Request, string? Body)[] Matrix =
    [
        ("rw", "GET kv/app/k", null), ("rw", "GET kv/app/k?raw&stale", null), ("rw", "GET kv/app/?recurse", null),
        ("rw", "GET kv/?keys", null), ("", "GET kv/other/k", null), ("", "GET kv/other/?recurse", null), ("", "GET kv/other/?keys", null),
        ("w", "PUT kv/app/k", "1"), ("w", "DELETE kv/app/k", null), ("w", "DELETE kv/app/?recurse", null),
        ("", "PUT kv/other/k", "1"), ("", "DELETE kv/other/k", null), ("", "DELETE kv/other/?recurse", null),
        ("", "DELETE kv/app?recurse", null),
        ("rw", "PUT txn", Txn("get", "app/k")), ("rw", "PUT txn", Txn("get-tree", "app/")), ("w", "PUT txn", Txn("set", "app/k")),
        ("w", "PUT txn", Txn("delete-tree", "app/")), ("", "PUT txn", Txn("get", "other/k")), ("", "PUT txn", Txn("get-tree", "other/")),
        ("", "PUT txn", Txn("check-not-exists", "other/none")), ("", "PUT txn", Txn("delete-tree", "app")),
        ("", "PUT txn", "[{'KV':{'Verb':'set','Key':'app/new'}},{'KV':{'Verb':'set','Key':'other/k'}}]"),
        ("wt", "PUT session/create", null), ("rwst", "GET session/list", null), ("rwst", "GET session/node/dc1", null),
        ("st", "GET health/service/web", null), ("st", "GET health/checks/web", null), ("st", "GET catalog/service/web", null),
        ("st", "GET agent/service/web", null), ("", "GET health/service/db", null), ("", "GET health/checks/db", null),
        ("", "GET catalog/service/db", null), ("", "GET agent/service/db", null),
        .. ListsOfServices.Append("catalog/nodes").Select(static route => ("rwst", $"GET {route}", (string?)null)),
        .. ChangesOf("web", "t"), .. ChangesOf("db", ""),
        ("", "PUT agent/service/register", "{'Name':'web','ID':'db'}"),
        ("", "PUT agent/check/register", "{'Name':'of-node','TTL':'1h'}"),
        ("", "PUT catalog/register", "{'Node':'far','SkipNodeUpdate':true,'Service':{'Service':'web','Port':7},'Check':{'Name':'c'}}"),
        ("", "PUT catalog/register", "{'Node':'far','Address':'192.0.2.1'}"), ("", "PUT catalog/deregister", "{'Node':'far'}"),
        ("rwst", "GET agent/self", null), ("rwst", "GET agent/members", null), ("rwst", "GET catalog/datacenters", null),
    ];

    private static readonly string[] Watched = ["kv/app", "kv/other", "service/web/", "service/db/", "node/"];

    private Api Admin => at["dc1"];

    private Api Anybody => at.Gateways["dc1"].Api;

    [Fact]
    public async Task Every_route_serves_those_who_have_the_right_and_nobody_else()
    {
        var revoked = await at.CreateTokenAsync("test-administrator");
        await at.RevokeTokenAsync(revoked);
        var callers = new Dictionary<string, Api>
        {
            ["no token"] = Anybody,
            ["wrong token"] = Anybody.WithToken("wrong"),
            ["revoked token"] = Anybody.WithToken(revoked),
            ["r"] = await UserAsync("r", "kv/app/", AccessRight.Read),
            ["w"] = await UserAsync("w", "kv/app/", AccessRight.Write),
            ["s"] = await UserAsync("s", "service/web/", AccessRight.Read),
            ["t"] = await UserAsync("t", "service/web/", AccessRight.Write),
            ["admin"] = Admin,
        };
        var problems = new List<string>();
        await PrepareAsync();
        var before = await StoredAsync();
        await RunAsync(isAllowed: false);
        problems.AddRange(before == await StoredAsync() ? [] : ["violation: a refused request has changed something"]);
        await RunAsync(isAllowed: true);
        Assert.True(problems.Count == 0, string.Join('\n', problems));

        async Task RunAsync(bool isAllowed)
        {
            foreach (var (may, request, body) in Matrix)
            {
                foreach (var (name, caller) in callers.Where(one => isAllowed == (one.Key == "admin" || may.Contains(one.Key))))
                {
                    var answer = await caller.SendAsync(request.Split(' ')[0], $"/v1/{request.Split(' ')[1]}", body?.Replace('\'', '"'));

                    // An id does not say which right it needs. So a user finds no instance that he may not read.
                    var isById = request is "GET agent/service/web" or "GET agent/service/db";
                    var status = isAllowed ? 200 : isById && !name.EndsWith("token") ? 404 : 403;
                    problems.AddRange(answer.Status == status ? [] : [$"{name}: {request} {body}: {answer}"]);
                    var removes = $"{request}{body}".Contains("delete", StringComparison.OrdinalIgnoreCase) || request.Contains("dereg");
                    await (isAllowed && removes ? PrepareAsync() : Task.CompletedTask);
                }
            }
        }
    }

    [Fact]
    public async Task The_status_needs_no_token()
    {
        Assert.Equal(200, (await Anybody.GetAsync("/v1/status/leader")).Status);
        (await Anybody.GetAsync("/v1/status/peers")).Pick("0").Is("200 dc1:8300");
    }

    [Fact]
    public async Task Lists_have_only_what_the_user_may_read()
    {
        await PrepareAsync();
        await at.Cluster.AddUserAsync("lister", "consul", "kv/app/", AccessRight.Read);
        await at.Cluster.AddUserAsync("lister", "default", "", AccessRight.Write);
        var user = await UserAsync("lister", "service/web/", AccessRight.Read);
        (await user.GetAsync("/v1/kv/?keys&separator=/")).Pick("*").Is("200 [app/]");
        (await user.GetAsync("/v1/kv/?recurse")).Pick("*.Key").Is("200 [app/k]");
        (await user.PutAsync("/v1/txn", Txn("get-tree", "").Replace('\'', '"'))).Pick("Results.*.KV.Key").Is("200 [app/k]");
        (await user.GetAsync("/v1/catalog/nodes")).Pick("*.Node").Is("200 [dc1,127.0.0.1]");
        (await user.GetAsync("/v1/catalog/node/far")).Is("200 null");
        (await Admin.GetAsync("/v1/catalog/node/far")).Pick("Services.#").Is("200 2");
        var stranger = await UserAsync("stranger", "kv/", AccessRight.Write);
        foreach (var route in ListsOfServices)
        {
            var (all, own) = ((await Admin.GetAsync($"/v1/{route}")).Text, (await user.GetAsync($"/v1/{route}")).Text);
            Assert.True(all.Contains("\"db\"") && own.Contains("\"web\"") && !own.Contains("\"db\""), $"{route}: {own}");
            Assert.DoesNotMatch("\"(db|web)\"", (await stranger.GetAsync($"/v1/{route}")).Text);
        }
    }

    [Fact]
    public async Task Nobody_reads_or_joins_the_service_of_another_by_its_case_or_id()
    {
        var native = await at.Cluster.AddUserAsync("upper", "consul", "service/Pay/", AccessRight.Write);
        var upper = Anybody.WithToken(await at.CreateTokenAsync("upper"));
        await upper.From(2).RegisterAsync("""{"Name":"Pay","ID":"pay-1"}""");
        (await NamesAsync(Admin, "pay")).Is("[Pay]");
        var lower = await UserAsync("lower", "service/pay/", AccessRight.Write);
        await Admin.UntilAsync("/v1/catalog/service/pay", "#", "200 0");
        Assert.Empty(await at.Cluster.ClientIn("dc1").ListServicesAsync("pay"));
        (await NamesAsync(lower, "Pay")).Is("[]");
        (await upper.PutAsync("/v1/agent/service/register", """{"Name":"pay"}""")).Is("403 *");
        await lower.From(3).RegisterAsync("""{"Name":"pay","ID":"pay-1"}""");
        $"{await NamesAsync(Admin, "pay")} {await NamesAsync(upper, "pay")} {await NamesAsync(Admin, "PAY")}".Is("[pay] [Pay] []");
        await using var services = new ServiceCollection().AddLogging().AddSingleton(at.Cluster.SettingsFor("dc1", native))
            .AddMultiDcServiceDiscovery().BuildServiceProvider();
        var listed = await services.GetRequiredService<IMultiDcClient>().ListServicesAsync("pay", timeout: Wait.Patience);
        Assert.Equal("Pay", Assert.Single(listed).Name);
        Assert.Equal("pay", Assert.Single(await at.Cluster.Client.ListServicesAsync("pay")).Name);

        static async Task<string> NamesAsync(Api api, string name) => (await api.GetAsync($"/v1/catalog/service/{name}"))["*.ServiceName"];
    }

    [Fact]
    public async Task Without_the_right_on_nodes_only_the_status_of_a_node_shows()
    {
        await Admin.GivenAsync("/v1/catalog/register", """
            {"Node":"vault","Address":"secret","NodeMeta":{"k":"secret"},"TaggedAddresses":{"wan":"secret"},
             "Service":{"Service":"safe","Address":"192.0.2.9"},"Check":{"Name":"secret","Output":"secret"}}
            """);
        var user = await UserAsync("safe", "service/safe/", AccessRight.Read);
        foreach (var route in new[] { "health/service/safe", "catalog/service/safe", "prometheus/targets" })
        {
            Assert.Matches("^(?!.*secret).*192.0.2.9", (await user.GetAsync($"/v1/{route}")).Text);
        }

        (await user.GetAsync("/v1/health/service/safe?passing")).Is("200 []");
        (await user.GetAsync("/v1/health/service/safe?node-meta=k:secret")).Is("200 []");
    }

    [Fact]
    public async Task A_session_belongs_to_its_user()
    {
        var (ann, bob) = (await UserAsync("ann", "kv/both/", AccessRight.Write), await UserAsync("bob", "kv/both/", AccessRight.Write));
        var session = await ann.CreateSessionAsync();
        (await ann.PutAsync($"/v1/kv/both/l?acquire={session}")).Is("200 true");
        (await ann.PutAsync($"/v1/kv/other/l?acquire={session}")).Is("403 *");
        foreach (var route in new[] { "session/renew/", "session/destroy/", "kv/both/m?acquire=", "kv/both/l?release=" })
        {
            $"{route} {await bob.PutAsync($"/v1/{route}{session}")}".Is($"{route} 403 *");
        }

        foreach (var verb in new[] { "lock", "unlock" })
        {
            (await bob.PutAsync("/v1/txn", $$"""[{"KV":{"Verb":"{{verb}}","Key":"both/l","Session":"{{session}}"} }]""")).Is("403 *");
        }

        (await bob.GetAsync("/v1/session/list")).Is("200 []");
        (await bob.GetAsync("/v1/session/node/dc1")).Is("200 []");
        (await bob.GetAsync($"/v1/session/info/{session}")).Is("200 []");
        (await ann.GetAsync("/v1/session/list")).Pick("*.ID").Is($"200 [{session}]");
        (await bob.GetAsync("/v1/kv/both/l")).Pick("0.Session").Is($"200 {session}");
        (await Admin.PutAsync($"/v1/session/destroy/{session}")).Is("200 true");
        (await bob.GetAsync("/v1/kv/both/l")).Pick("0.Session").Is("200 -");
    }

    [Fact]
    public async Task Who_has_lost_his_rights_cannot_keep_his_lock_and_learns_no_name_of_a_service()
    {
        var user = await UserAsync("former", "kv/former/", AccessRight.Write);
        var session = await user.CreateSessionAsync();
        await at.OperateAsync<IAccessGrain>(async grain => (await grain.RevokeAsync("former", "consul", null)).Failure);
        await user.UntilAsync("/v1/kv/former/k", "", "403 *");
        await Admin.RegisterAsync("""{"Name":"hidden","ID":"guessed"}""");
        var renewal = await user.PutAsync($"/v1/session/renew/{session}");
        var check = await user.PutAsync("/v1/agent/check/register", """{"Name":"c","TTL":"1h","ServiceID":"guessed"}""");
        await Admin.GivenAsync("/v1/agent/service/deregister/guessed");
        await user.GivenAsync($"/v1/session/destroy/{session}");
        Assert.Equal((403, 403, false), (renewal.Status, check.Status, check.Text.Contains("hidden")));
    }

    [Theory]
    [InlineData("right")]
    [InlineData("token")]
    public async Task A_blocking_query_ends_when_its_access_is_revoked(string what)
    {
        await at.Cluster.AddUserAsync(what, "consul", "kv/secret", AccessRight.Read);
        var token = await at.CreateTokenAsync(what);
        var user = Anybody.WithToken(token);
        await Admin.GivenAsync("/v1/kv/secret", "old");
        var query = await at.Gateways["dc1"].BlockAsync($"/v1/kv/secret?raw&index={(await user.GetAsync("/v1/kv/secret")).Index}", user);
        await (what == "token" ? at.RevokeTokenAsync(token)
            : at.OperateAsync<IAccessGrain>(async grain => (await grain.RevokeAsync(what, "consul", null)).Failure));
        (await query.WaitAsync(TimeSpan.FromMinutes(1))).Is("403 *");
    }

    [Fact]
    public async Task A_token_works_in_three_places_and_is_never_logged_or_repeated()
    {
        var wrong = $"wrong{Guid.NewGuid():N}";
        foreach (var (token, status) in new[] { (at.AdminToken, 200), (wrong, 403) })
        {
            Answer[] answers =
            [
                await Anybody.WithToken(token).PutAsync("/v1/kv/t"), await Anybody.PutAsync($"/v1/kv/t?token={token}"),
                await Anybody.With("Authorization", $"Bearer {token}").PutAsync("/v1/kv/t"),
            ];
            Assert.All(answers, answer => Assert.Equal(status, answer.Status));
            foreach (var route in new[] { "kv/t?index=x&", "kv/t?dc=mars&", "connect/ca?", "nothing?", "acl/list?" })
            {
                Assert.DoesNotContain(token, (await Anybody.GetAsync($"/v1/{route}token={token}")).Text);
            }
        }

        // A token does not make a page of a browser welcome, but it does a caller from elsewhere.
        (await Admin.With("Origin", "https://example.invalid").PutAsync("/v1/kv/t")).Is("403 *");
        (await Admin.With("Host", "consul.example.invalid").With("X-Forwarded-For", "192.0.2.1").PutAsync("/v1/kv/t")).Is("200 true");
        string[] lines = [.. at.Gateways.Values.SelectMany(static gateway => gateway.Log.Lines), .. at.Cluster.Log.Lines];
        Assert.NotEmpty(lines);
        Assert.DoesNotContain(lines, line => at.Tokens.Keys.Append(wrong).Any(line.Contains));
    }

    private static string Txn(string verb, string key) => $"[{{'KV':{{'Verb':'{verb}','Key':'{key}'}}}}]";

    private static (string, string, string?)[] ChangesOf(string service, string may) =>
    [
        (may, "PUT agent/service/register", $"{{'Name':'{service}','ID':'{service}2'}}"),
        (may, $"PUT agent/service/maintenance/{service}?enable=true", null), (may, $"PUT agent/check/pass/service:{service}", null),
        (may, $"GET agent/check/warn/service:{service}", null), (may, $"PUT agent/check/fail/service:{service}", null),
        (may, $"PUT agent/check/update/service:{service}", "{'Status':'passing'}"),
        (may, "PUT agent/check/register", $"{{'Name':'{service}-more','ServiceID':'{service}','TTL':'1h'}}"),
        (may, $"PUT agent/check/deregister/service:{service}", null), (may, $"GET agent/service/deregister/{service}", null),
        (may, $"PUT agent/service/deregister/{service}", null),
        (may, "PUT catalog/register", $"{{'Node':'far','Address':'192.0.2.1','SkipNodeUpdate':true,'Service':{{'Service':'{service}'}}}}"),
        (may, "PUT catalog/deregister", $"{{'Node':'far','ServiceID':'{service}'}}"),
    ];

    private async Task<Api> UserAsync(string name, string prefix, AccessRight right)
    {
        await at.Cluster.AddUserAsync(name, "consul", prefix, right);
        return Anybody.WithToken(await at.CreateTokenAsync(name));
    }

    private async Task PrepareAsync()
    {
        await Task.WhenAll(Admin.GivenAsync("/v1/kv/app/k"), Admin.GivenAsync("/v1/kv/other/k"), Admin.DeleteAsync("/v1/kv/app/new"));
        foreach (var service in new[] { "web", "db" })
        {
            await Admin.RegisterAsync($$"""{"Name":"{{service}}","Port":80,"Check":{"TTL":"1h"} }""");
            await Admin.GivenAsync(
                "/v1/catalog/register", $$"""{"Node":"far","Address":"192.0.2.1","Service":{"Service":"{{service}}"} }""");
        }
    }

    private async Task<string> StoredAsync() => string.Join('\n', await at.Cluster.Client.ScanAsync("consul", ReadOnlyMemory<byte>.Empty)
        .Select(static entry => $"{Encoding.UTF8.GetString(entry.Key.Span)} {entry.ModifyRevision}")
        .Where(static line => Watched.Any(line.StartsWith)).ToArrayAsync());
}
