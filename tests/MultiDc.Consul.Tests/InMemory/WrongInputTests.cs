using System.Text;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>Wrong input gets a status and a sentence that names the cause. Bodies are written with single quotes.</summary>
public sealed class WrongInputTests : MemoryTests
{
    private static readonly string[] JsonRoutes =
    [
        "session/create", "txn", "agent/service/register", "agent/check/register", "agent/check/update/service:w", "catalog/register",
        "catalog/deregister",
    ];

    [Fact]
    public Task Keys() => ExpectAsync(
        ("PUT kv/", null, "400 key name"), ("DELETE kv/", null, "400 key name"), ("PUT kv/a?cas=x", null, "400 cas"),
        ("DELETE kv/a?cas=-1", null, "400 cas"), ("PUT kv/a?flags=18446744073709551616", null, "400 flags"),
        ("PUT kv/a?acquire=a&release=b", null, "400 acquire"), ("DELETE kv/a?recurse&cas=1", null, "400 recurse"),
        ("GET kv/a?stale&consistent", null, "400 stale"), ("GET kv/a?index=-1", null, "400 index"),
        ("GET kv/a?index=1&wait=5", null, "400 wait"), ("GET kv/a?dc=mars", null, "500 No path to datacenter"),
        ("PUT kv/%FF", null, "400 UTF-8"), ($"PUT kv/{new string('k', 1001)}", null, "400 bytes"), ("PATCH kv/a", null, "405 PATCH"));

    [Fact]
    public Task Sessions() => ExpectAsync(
        ("PUT session/create", "{'TTL':'soon'}", "400 TTL"), ("PUT session/create", "{'TTL':true}", "400 TTL"),
        ("PUT session/create", "{'LockDelay':'soon'}", "400 LockDelay"), ("PUT session/create", "{'Name':1}", "400 Name"),
        ("PUT session/create", "{'Checks':['service:w']}", "400 TTL"), ("PUT session/create", "{'Checks':'a'}", "400 Checks"),
        ("PUT session/renew/", null, "400 session"), ("PUT session/destroy/", null, "400 session"),
        ("GET session/info/", null, "400 session"), ("GET session/node/", null, "400 node"), ("GET session/create", null, "405 GET"));

    [Fact]
    public Task Transactions() => ExpectAsync(
        ("PUT txn", "{}", "400 array"), ("PUT txn", "[{}]", "400 KV"), ("PUT txn", "[null]", "400 "),
        ("PUT txn", "[{'Node':{'Verb':'get'}}]", "400 KV"), ("PUT txn", "[{'KV':{'Verb':'set'}}]", "400 key"),
        ("PUT txn", "[{'KV':{'Verb':'set','Key':'a','Value':'no base64!'}}]", "400 Value"),
        ("PUT txn", "[{'KV':{'Verb':'cas','Key':'a','Index':-1}}]", "400 Index"), ("GET txn", null, "405 GET"));

    [Fact]
    public Task Services() => ExpectAsync(
        ("PUT agent/service/register", null, "400 name"), ("PUT agent/service/register", "{'Name':'a','Port':'80'}", "400 Port"),
        ("PUT agent/service/register", "{'Name':'a','Port':70000}", "400 Port"),
        ("PUT agent/service/register", "{'Name':'a','Chek':{'TTL':'5s'}}", "400 Chek"),
        ("PUT agent/service/register", "{'Name':'a','Check':{'TTL':'5s','Stauts':'passing'}}", "400 Stauts"),
        ("PUT agent/service/register", "{'Name':'a','Tags':'x'}", "400 Tags"),
        ("PUT agent/service/register", "{'Name':'a','Tags':[1]}", "400 Tags"),
        ("PUT agent/service/register", "{'Name':'a','Meta':{'m':1}}", "400 Meta"),
        ("PUT agent/service/register", "{'Name':'a','Kind':'connect-proxy'}", "400 Connect"),
        ("PUT agent/service/maintenance/w", null, "400 enable"), ("PUT agent/service/maintenance/w?enable=perhaps", null, "400 enable"),
        ("PUT agent/service/maintenance/nope?enable=true", null, "404 nope"), ("GET agent/service/nope", null, "404 nope"),
        ("PUT catalog/register", "{'Address':'127.0.0.1'}", "400 node"), ("PUT catalog/register", "{'Node':'n'}", "400 address"),
        ("PUT catalog/deregister", "{}", "400 node"), ("GET health/service/", null, "400 service name"),
        ("GET catalog/service/", null, "400 service name"), ("GET health/checks/", null, "400 service name"),
        ("GET health/node/", null, "400 node"), ("GET catalog/node/", null, "400 node"), ("GET health/state/", null, "400 state"),
        ("GET health/service/w?passing=perhaps", null, "400 passing"), ("GET health/service/w?filter=Service.Port%20==", null, "400 ends"),
        ("GET health/service/w?filter=Colour==red", null, "400 Colour"), ("GET prometheus/targets?dc=mars", null, "500 No path"));

    [Fact]
    public Task Checks() => ExpectAsync(
        Check("{'Args':['true'],'Interval':'1s'}", "Args"), Check("{'ScriptArgs':['true'],'Interval':'1s'}", "script"),
        Check("{'Script':'true','Interval':'1s'}", "script"), Check("{'DockerContainerID':'c','Interval':'1s'}", "docker"),
        Check("{'AliasService':'w'}", "alias"), Check("{'TTL':'soon'}", "TTL"), Check("{'TTL':'-1s'}", "TTL"),
        Check("{'TTL':'1s','Status':'fine'}", "status"), Check("{'Interval':'1s'}", "TTL"),
        Check("{'TTL':'1s','DeregisterCriticalServiceAfter':'soon'}", "DeregisterCriticalServiceAfter"),
        ("PUT agent/check/register", "{'TTL':'1s'}", "400 name"), ("PUT agent/check/update/service:w", "{'Status':'fine'}", "400 fine"),
        ("PUT agent/check/update/nope", "{'Status':'passing'}", "404 nope"));

    // The checks have one ID, so a refusal for their number shows that they were counted before they were compared.
    [Fact]
    public Task Checks_are_counted_first()
    {
        var checks = string.Join(',', Enumerable.Repeat("{'CheckID':'c','TTL':'1h'}", 33));
        return ExpectAsync(
            ("PUT agent/service/register", $"{{'Name':'a','Checks':[{checks}]}}", "400 33 checks"),
            ("PUT catalog/register", $"{{'Node':'n','Address':'192.0.2.1','Checks':[{checks}]}}", "400 33 checks"));
    }

    [Fact]
    public Task What_is_never_there() => ExpectAsync(
        ("GET acl/tokens", null, "401 ACL"), ("GET connect/ca/roots", null, "501 connect"), ("GET config/x", null, "501 config"),
        ("GET coordinate/nodes", null, "501 coordinate"), ("GET operator/raft/configuration", null, "501 operator"),
        ("GET query", null, "501 query"), ("PUT event/fire/x", null, "501 event"), ("GET snapshot", null, "501 snapshot"),
        ("PUT agent/leave", null, "501 leave"), ("GET agent/monitor", null, "501 monitor"));

    [Fact]
    public Task Bodies_that_are_no_JSON_objects() => ExpectAsync(
    [
        .. JsonRoutes.SelectMany(
            static _ => new[] { "{'Name':", "Name=a", "7", new string('[', 5000) },
            static (route, body) => ($"PUT {route}", (string?)body, "400 ")),
    ]);

    [Fact]
    public async Task Encodings()
    {
        const string Json = """{"Name":"a"}""";
        (await SendAsync([.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(Json)])).Is("200");
        (await SendAsync([.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(Json)])).Is("400 *UTF-*");
        (await SendAsync(Encoding.Unicode.GetBytes(Json))).Is("400 *UTF-*");
        (await SendAsync(Encoding.Latin1.GetBytes("""{"Name":"grün"}"""))).Is("400 *UTF-*");
        (await SendAsync("""{"Name":"\ud800"}"""u8.ToArray())).Is("400 *");

        Task<Answer> SendAsync(byte[] body) => Api.SendContentAsync("PUT", "/v1/agent/service/register", new ByteArrayContent(body));
    }

    private static (string, string?, string) Check(string check, string word) =>
        ("PUT agent/service/register", $"{{'Name':'a','Check':{check}}}", $"400 {word}");

    // Expected are the status and, after a space, words of the sentence.
    private async Task ExpectAsync(params (string Request, string? Body, string Expected)[] cases)
    {
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"1h"}}""");
        var before = await StoredAsync();
        var problems = new List<string>();
        foreach (var (request, body, expected) in cases)
        {
            var answer = await Api.SendAsync(request.Split(' ')[0], $"/v1/{request.Split(' ')[1]}", body?.Replace('\'', '"'));
            if (answer is not { MediaType: "text/plain", Text.Length: > 10 } || $"{answer.Status}" != expected[..3]
                || !answer.Text.Contains(expected[4..], StringComparison.OrdinalIgnoreCase))
            {
                problems.Add($"{request} {body}: expected '{expected}', seen '{answer}'");
            }
        }

        Assert.True(problems.Count == 0, string.Join('\n', problems));
        Assert.Equal(before, await StoredAsync());

        async Task<string[]> StoredAsync() => await Memory.Store.Client.ScanAsync("consul", ReadOnlyMemory<byte>.Empty)
            .Select(static entry => $"{Encoding.UTF8.GetString(entry.Key.Span)} {entry.ModifyRevision}").ToArrayAsync();
    }
}
