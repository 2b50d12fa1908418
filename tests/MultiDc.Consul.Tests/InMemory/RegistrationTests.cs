namespace MultiDc.Consul.Tests.InMemory;

public sealed class RegistrationTests : MemoryTests
{
    [Fact]
    public async Task Each_registration_begins_its_TTL_anew()
    {
        await RegisterAsync("30s");
        await Api.GivenAsync("/v1/agent/check/warn/service:w");
        for (var round = 0; round < 5; round++)
        {
            Memory.Time.Advance(TimeSpan.FromSeconds(10));
            await RegisterAsync("30s");
        }

        // A read waits for this write, and so for all that has ended before.
        await Api.RegisterAsync("""{"Name":"other"}""");
        (await Api.GetAsync("/v1/health/checks/w")).Pick("0.Status").Is("200 warning");

        await RegisterAsync("1s");
        Memory.Time.Advance(TimeSpan.FromSeconds(3));
        await Api.UntilAsync("/v1/health/checks/w", "0.Status", "200 critical");
    }

    [Theory]
    [InlineData("""{"Node":"n","Address":"a","Service":{"Service":"w","Ports":[{"Name":"http","Port":80}]}}""", "400 Ports *")]
    [InlineData("""{"Node":"n","Address":"a","Service":{"Service":"w"},"Check":{"Name":"c","ServiceID":"none"}}""", "400 ServiceID *")]
    public async Task A_refused_registration_in_the_catalog_writes_nothing(string body, string answer)
    {
        (await Api.PutAsync("/v1/catalog/register", body)).Is(answer);
        (await Api.GetAsync("/v1/catalog/node/n")).Is("200 null");
    }

    [Theory]
    [InlineData("agent/service/register", """{"Name":"w","Namespace":"team"}""", "Namespace")]
    [InlineData("agent/service/register", """{"Name":"w","Check":{"TTL":"1h","Partition":"team"}}""", "Partition")]
    [InlineData("catalog/register", """{"Node":"n","Address":"a","Service":{"Service":"w","PeerName":"p"}}""", "PeerName")]
    [InlineData("catalog/register", """{"Node":"n","Address":"a","Service":{"Service":"w","SocketPath":"/s"}}""", "SocketPath")]
    [InlineData("catalog/register", """{"Node":"n","Address":"a","ID":"7"}""", "Bad node ID")]
    [InlineData("catalog/register", """{"Node":"n","Address":"a","Check":{"Name":"c","Node":"m"}}""", "the Node")]
    [InlineData("catalog/register", """{"Node":"n","Address":"a","Locality":{"Zone":"\ud800"}}""", "*Locality")]
    [InlineData("catalog/deregister", """{"Node":"n","Partition":"team"}""", "Partition")]
    [InlineData("agent/service/register", """{"Name":"w","Connect":{"SidecarService":{}}}""", "SidecarService")]
    [InlineData("agent/service/register", """{"Name":"w","Weights":{"Warning":1}}""", "Invalid Weights")]
    [InlineData("session/create", """{"Namespace":"team"}""", "Namespace")]
    [InlineData("txn", """[{"KV":{"Verb":"set","Key":"a","Namespace":"team"}}]""", "Namespace")]
    [InlineData("health/service/w?connect", null, "*connect")]
    public async Task A_field_that_cannot_work_is_refused_by_name(string route, string? body, string name) =>
        (await Api.SendAsync(body is null ? "GET" : "PUT", $"/v1/{route}", body)).Is($"400 {name}*");

    [Fact]
    public async Task The_catalog_keeps_what_others_need_to_run_a_check()
    {
        await Api.GivenAsync("/v1/catalog/register", """
            {"Node":"n","ID":"40e4a748-2192-161a-0510-9bf59fe950b5","Address":"a","Service":{"Service":"w","Locality":{"Zone":"b"}},
             "Check":{"Name":"c","Type":"tcp","Definition":{"TCP":"a:80","Interval":"5s"}}}
            """);
        (await Api.GetAsync("/v1/health/service/w")).Pick("0.Node.ID 0.Service.Locality.Zone 0.Checks.0.Type 0.Checks.0.Definition.TCP")
            .Is("200 40e4a748-* b tcp a:80");
    }

    [Fact]
    public async Task A_namespace_in_a_header_is_refused() =>
        (await Api.With("X-Consul-Namespace", "team").PutAsync("/v1/kv/a")).Is("400 X-Consul-Namespace *");

    [Fact]
    public async Task All_spellings_are_found_among_similar_names()
    {
        var random = new Random(1);
        string[] names = [.. Enumerable.Range(0, 150).Select(_ => random.GetString("aAbB-", random.Next(1, 5))).Distinct()];
        await Task.WhenAll(names.Select(name => Api.RegisterAsync($$"""{"Name":"{{name}}"}""")));
        foreach (var same in names.Order(StringComparer.Ordinal).GroupBy(static name => name.ToLowerInvariant()))
        {
            Assert.Equal(same, (await Memory.Store.Client.ListServicesAsync(same.Key)).Select(static one => one.Name));
        }
    }

    [Fact]
    public async Task An_output_is_cut_to_its_size()
    {
        await Api.RegisterAsync("""{"Name":"w","Check":{"TTL":"1h","OutputMaxSize":3}}""");
        await Api.GivenAsync("/v1/agent/check/pass/service:w?note=abcdef");
        (await Api.GetAsync("/v1/health/checks/w")).Pick("0.Output").Is("200 abc");
    }

    [Fact]
    public async Task A_query_with_a_hash_waits_for_its_own_instance()
    {
        await RegisterAsync("1h");
        var hash = (await Api.GetAsync("/v1/agent/service/w")).Headers["X-Consul-ContentHash"];
        var query = await Memory.Gateway.BlockAsync($"/v1/agent/service/w?hash={hash}");
        await Api.RegisterAsync("""{"Name":"other"}""");
        await Api.RegisterAsync("""{"Name":"w","Port":81}""");
        (await query).Pick("Port").Is("200 81");
    }

    [Fact]
    public async Task Services_and_nodes_match_in_any_case()
    {
        var query = await Memory.Gateway.BlockAsync(
            $"/v1/health/service/ORDERSERVICE?index={(await Api.GetAsync("/v1/health/service/ORDERSERVICE")).Index}");
        await Api.RegisterAsync("""{"Name":"OrderService"}""");
        (await Api.GetAsync("/v1/health/service/orderservice")).Pick("#").Is("200 1");
        (await query).Pick("*.Service.Service").Is("200 [OrderService]");
        await Api.GivenAsync("/v1/catalog/register", """{"Node":"Db","Address":"a"}""");
        await Api.GivenAsync("/v1/catalog/register", """{"Node":"DB","Address":"b","Service":{"Service":"orderService"}}""");
        (await Api.GetAsync("/v1/catalog/nodes")).Pick("*.Node 1.Address").Is("200 [dc1,Db,127.0.0.1] b");
        Assert.Equal(2, (await Memory.Store.Client.ListServicesAsync("orderservice")).Count);
        await Api.GivenAsync("/v1/catalog/deregister", """{"Node":"db"}""");
        (await Api.GetAsync("/v1/catalog/service/orderservice")).Pick("#").Is("200 1");
    }

    [Fact]
    public async Task A_refused_check_is_logged_without_its_password()
    {
        await Api.PutAsync("/v1/agent/service/register", """{"Name":"w","Check":{"HTTP":"htp://ann:secret@127.0.0.1/","Interval":"1s"}}""");
        Assert.DoesNotContain("secret", Assert.Single(Memory.Gateway.Log.Lines, static line => line.Contains("refused a registration")));
    }

    private Task<Answer> RegisterAsync(string ttl) => Api.RegisterAsync($$$"""{"Name":"w","Check":{"TTL":"{{{ttl}}}"}}""");
}
