using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Web;

/// <summary>The console's routes for keys, locks, services and findings, with real certificates. Each test has keys of its own.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class DataBrowserTests(BrowsedCluster shared) : IClassFixture<BrowsedCluster>
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    private ConsoleVisitor Admin => shared.Administrator;

    private IMultiDcLocks Locks => shared.Cluster.ClientServices.GetRequiredService<IMultiDcLocks>();

    [Fact]
    public async Task Pages_have_each_key_and_folder_once()
    {
        string[] keys = ["p/", "p/a", .. Enumerable.Range(10, 12).Select(static i => $"p/b/{i}"), "p/b0", "p/c/d/e", "p/d"];
        await PutAsync("default", [.. keys, "p0"]);
        foreach (var limit in new[] { 1, 2, 100 })
        {
            Assert.Equal(keys, await ListAsync(Admin, "p/", limit));
            Assert.Equal(["p/", "p/a", "p/b/", "p/b0", "p/c/", "p/d"], await ListAsync(Admin, "p/", limit, folders: true));
        }
    }

    [Fact]
    public async Task The_clusters_of_an_application_are_shown_to_who_may_read_it()
    {
        await Commands.GrainsCommandTests.AddApplicationAsync(shared.Client.Keyspace("default"));
        using var reader = await shared.AddReaderAsync("grocer", "default", "mart/");
        foreach (var (visitor, prefix) in new[] { (Admin, ""), (reader, "mart/") })
        {
            var page = await visitor.AskAsync("api/data/grains", new { keyspace = "default", prefix });
            var applications = page["applications"]!.AsArray().Select(static one => one!.ToJsonString());

            // The administrator also sees the applications of other tests.
            var mart = Assert.Single(applications, one => visitor == reader || one.Contains("mart", StringComparison.Ordinal));
            Assert.Matches("mart.*on.*open.*grains\":3.*us.*drained", mart);
        }

        using var other = await shared.AddReaderAsync("baker", "default", "bakery/");
        await other.AskAsync("api/data/grains", new { keyspace = "default", prefix = "mart/" }, HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task An_application_of_an_earlier_release_is_found_and_described_within_the_visitors_permissions()
    {
        const string Member = """
            {"silo":"10.0.0.1:1@7","version":1,"status":3,"proxyPort":0,"hostName":null,"siloName":null,"roleName":null,"updateZone":0,
            "faultZone":0,"startTime":"2026-01-31T11:00:00Z","aliveTime":"2026-01-31T11:00:00Z","votes":[]}
            """;
        var keyspace = shared.Client.Keyspace("default");
        await keyspace.PutAsync(
            "multidc.lock/kiosk/global/{kiosk}/silos/7", """x 1:{"id":"7","cluster":"eu","address":"a","relay":"r","certificate":"c"}""");
        await keyspace.PutAsync("kiosk/global/{kiosk}/status/7", """1:{"seen":0,"grains":3,"objection":null}""");
        await keyspace.PutAsync("kiosk/clusters/{us}/table", $$"""1:{"version":1,"members":[{{Member}}]}""");
        await keyspace.PutAsync("kiosk/owners/{cart/a%2Fb}", $$"""1:{"silo":"7","activation":"{{Guid.Empty}}"}""");
        await keyspace.PutAsync("kiosk/owners/{cart/Bob}", $$"""1:{"silo":"6","activation":"{{Guid.Empty}}"}""");
        await keyspace.PutAsync("kiosk/state/{cart/a%2Fb}/items", "1:{}");
        await keyspace.PutAsync("kiosk/state/{cart/a%2Fb}/items", "1:{}");

        // The application's own keys fill the first page of the search.
        await Task.WhenAll(Enumerable.Range(0, 25).Select(i => keyspace.PutAsync($"kiosk/cache/{i}", "")));
        var request = new { applications = new[] { new { name = "kiosk", keyspace = "default" } } };
        using var reader = await shared.AddReaderAsync("newsagent", "default", "kiosk/");
        foreach (var visitor in new[] { Admin, reader })
        {
            await ConsoleVisitor.UntilAsync(
                async () => (await visitor.AskAsync("api/applications", new { })).ToJsonString(),
                static found => found.Contains("""{"name":"kiosk","keyspace":"default","membershipKeyspaces":[],"shards":3}"""));
        }

        var status = (await reader.AskAsync("api/applications/status", request))["applications"]![0]!;
        Assert.Equal(
            """[{"name":"eu","datacenter":null,"state":"open","silos":1,"grains":3},"""
            + """{"name":"us","datacenter":null,"state":"lost","silos":1,"grains":0}]""",
            status["clusters"]!.ToJsonString());
        Assert.Empty(status["warnings"]!.AsArray());
        await Queries.DeadlinesCommandTests.FillAsync(keyspace, "kiosk");
        var late = (await reader.AskAsync("api/applications/status", request))["applications"]![0]!;
        var overdue = Assert.Single(late["warnings"]!.AsArray());
        Assert.Contains("'pay' of cart/bob", $"{overdue!["text"]}");
        Assert.Equal("multidc grains deadlines kiosk --keyspace default --overdue", $"{overdue["remedy"]}");
        Assert.Equal(
            """[{"id":"cart/a/b","owner":{"cluster":"eu","datacenter":null,"silo":"a"},"writes":2,"tag":"{cart/a%2Fb}","""
            + """
              "idIfInteger":null},{"id":"cart/Bob","owner":null,"writes":0,"tag":"{cart/Bob}","idIfInteger":null}]
              """,
            (await reader.AskAsync("api/applications/grains", GrainsRequest(null)))["grains"]!.ToJsonString());
        var located = await reader.AskAsync("api/applications/grains", GrainsRequest("cart/a/b"));
        Assert.Equal("eu", $"{Assert.Single(located["grains"]!.AsArray())!["owner"]!["cluster"]}");
        Assert.Empty((await reader.AskAsync("api/applications/grains", GrainsRequest("cart/typo")))["grains"]!.AsArray());
        await reader.AskAsync("api/applications/grains", GrainsRequest("cart"), HttpStatusCode.BadRequest);
        await reader.AskAsync("api/applications/status", new { applications = new object?[] { null } }, HttpStatusCode.BadRequest);

        using var other = await shared.AddReaderAsync("florist", "default", "flowers/");
        Assert.Empty((await other.AskAsync("api/applications", new { }))["applications"]!.AsArray());
        await other.AskAsync("api/applications/status", request, HttpStatusCode.Forbidden);
        await other.AskAsync("api/applications/grains", GrainsRequest("cart/bob"), HttpStatusCode.Forbidden);

        static object GrainsRequest(string? grain) => new { keyspace = "default", application = "kiosk", grain };
    }

    [Fact]
    public async Task The_console_and_the_commands_need_only_the_applications_prefix_for_its_grains_and_indexes()
    {
        var shop = new Queries.IndexedShop(shared.Client, "depot");
        await shop.PutOrdersAsync(130);
        await shop.PutStateAsync(GrainId.Create("cart", $"{Markup}\e"), "items");
        await shop.BuildAsync("by.1");
        await shop.PutOrdersAsync(2);
        await shop.DeclareAsync("new.1", Markup);
        using var reader = await shared.AddReaderAsync("packer", "default", "depot/");

        var grains = await reader.ListAsync("api/applications/states", "grains", after => Request(null, after));
        string[] ids = [$@"cart/{Markup}\x1B", .. Enumerable.Range(0, 130).Select(static number => $"order/{number:D4}")];
        Assert.Equal(ids, grains.Select(static grain => $"{grain["id"]!["text"]}"));
        var cart = Assert.Single(await reader.ListAsync("api/applications/states", "grains", after => Request("cart", after)));
        Assert.Equal("items", $"{Assert.Single(cart["states"]!.AsArray())!["text"]}");
        var indexes = (await reader.AskAsync("api/applications/indexes", Request(null, null)))["indexes"]!;
        Assert.Equal(
            """{"id":"by.1","state":"ready","shards":3,"completeShards":3,"statesDone":0,"entries":130,"marks":2,"silo":null,"""
            + "\"problem\":null}",
            indexes[0]!.ToJsonString());
        Assert.Equal(("building", "eu/one", Markup), ($"{indexes[1]!["state"]}", $"{indexes[1]!["silo"]}", $"{indexes[1]!["problem"]}"));
        await ConsoleVisitor.UntilAsync(() => reader.AskAsync("api/applications", new { }), static found => $"{found}".Contains("depot"));

        await reader.AskAsync("api/applications/states", Request(null, "order/1"), HttpStatusCode.BadRequest);
        await reader.AskAsync("api/applications/states", Request("", null), HttpStatusCode.BadRequest);
        foreach (var path in new[] { "api/applications/states", "api/applications/indexes" })
        {
            await reader.AskAsync(path, new { keyspace = "default", application = "mart" }, HttpStatusCode.Forbidden);
        }

        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        var user = await shared.Cluster.AddUserAsync("keeper", "default", "depot/");
        builder.Configuration.AddConfiguration(shared.Cluster.SettingsFor("dc1", user));
        builder.AddMultiDcClient(static options => options.DefaultTimeout = TimeSpan.FromMinutes(2));
        using var host = builder.Build();
        foreach (var line in new[] { "states depot", "states depot order", "indexes depot", "indexes depot --drop by.1" })
        {
            var ended = await shop.RunAsync($"{line} --timeout 120", host.Services.GetRequiredService<IMultiDcClient>());
            Assert.True(ended.ExitCode == 0, ended.Error);
        }

        Assert.Empty(await shop.ListTrackersAsync());
        await shop.Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix("depot/"));

        static object Request(string? type, string? after) => new { keyspace = "default", application = "depot", type, after };
    }

    [Fact]
    public async Task A_grain_is_found_by_its_ID_and_its_state_opens_only_for_who_may_read_it()
    {
        var keyspace = shared.Client.Keyspace("default");
        await keyspace.PutAsync("till/keytypes", """1:{"order":"integer"}""");
        await keyspace.PutAsync("till/state/{order/2A}/lines", """1: {"count":42}""");
        await keyspace.PutAsync("till/state/{order/42}/lines", """1: {"count":66}""");
        await keyspace.PutAsync("till/state/{order/2A}/newer", "9:");
        var content = Encoding.UTF8.GetBytes($"\"{new string('x', LargeState.PartBytes)}\"");
        var large = LargeState.Of(content);
        const string LargeKey = "till/state/{order/2A}/long%2Ftext";
        var parts = large.Parts(LargeKey).Select(part => (part.Key, content[part.Range]));
        foreach (var (key, bytes) in parts.Append((LargeKey, large.ToValue())))
        {
            Assert.IsType<Applied>(await shared.Client.PutAsync("default", Encoding.UTF8.GetBytes(key), bytes));
        }

        using var reader = await shared.AddReaderAsync("cashier", "default", "till/");
        var filter = new { keyspace = "default", application = "till", type = "order/42" };
        var grain = Assert.Single((await reader.AskAsync("api/applications/states", filter))["grains"]!.AsArray())!;
        Assert.Equal("order/42", TextOf(grain["id"]));
        var tag = $"{grain["tag"]}";
        var first = await reader.AskAsync("api/applications/state", Request(null));
        Assert.Equal(["lines", "long/text", "newer"], first["names"]!.AsArray().Select(TextOf));
        Assert.Equal("""{"count":42}""", TextOf(first["state"]!["entry"]!["value"]));
        var cut = (await reader.AskAsync("api/applications/state", Request("long/text")))["state"]!;
        Assert.Equal(("json", content.Length, true), ($"{cut["format"]}", (int)cut["entry"]!["size"]!, (bool)cut["entry"]!["isCut"]!));
        using var file = await reader.SendAsync("api/applications/state/download", Request("long/text"));
        Assert.Equal(content, await file.Content.ReadAsByteArrayAsync());
        Assert.Null((await reader.AskAsync("api/applications/state", Request("cleared")))["state"]);
        await reader.AskAsync("api/applications/state", Request("newer"), HttpStatusCode.BadRequest);
        await keyspace.DeleteAsync(large.Parts(LargeKey).Last().Key);
        await reader.AskAsync("api/applications/state", Request("long/text"), HttpStatusCode.BadRequest);

        using var neighbor = await shared.AddReaderAsync("auditor", "default", "till/state/{order/42}/");
        foreach (var path in new[] { "api/applications/state", "api/applications/state/download" })
        {
            await neighbor.AskAsync(path, Request("lines"), HttpStatusCode.Forbidden);
            await neighbor.AskAsync(path, Request("lines", local: true), HttpStatusCode.Forbidden);
            await reader.AskAsync(path, new { keyspace = "default", application = "till", tag = "order" }, HttpStatusCode.BadRequest);
        }

        object Request(string? text, bool local = false) =>
            new { keyspace = "default", application = "till", tag, state = text is null ? null : new { text }, local };
    }

    [Fact]
    public async Task Every_listed_state_of_a_grain_opens()
    {
        var keyspace = shared.Client.Keyspace("default");
        await Task.WhenAll(Enumerable.Range(100, 103).Select(i => keyspace.PutAsync($"diary/state/{{day/one}}/{i}", $"1: {i}")));

        var request = new { keyspace = "default", application = "diary", tag = "{day/one}", state = new { text = "201" } };
        var answer = await Admin.AskAsync("api/applications/state", request);
        await keyspace.DeleteRangeAsync(KeyInterval.OfPrefix("diary/"));

        Assert.Equal("201", (string?)answer["state"]?["entry"]!["value"]!["text"]);
        Assert.Equal("201", TextOf(answer["names"]!.AsArray()[^1]));
    }

    [Fact]
    public async Task A_user_who_may_read_only_an_applications_streams_sees_them()
    {
        var keyspace = shared.Client.Keyspace("default");
        await Task.WhenAll(Commands.StoredStreams.Create("", "a").Select(one => keyspace.PutAsync($"air-{one.Key}", one.Value)));
        using var reader = await shared.AddReaderAsync("pilot", "default", "air-post/streams/");

        var page = await reader.AskAsync("api/data/streams", new { keyspace = "default", application = "air-post" });

        Assert.NotEmpty(page["streams"]!.AsArray());
    }

    [Fact]
    public async Task A_keyspace_that_is_being_restored_is_not_mistaken_for_one_without_a_majority()
    {
        var text = new { text = "wages/" };
        var request = new { keyspace = "payroll", application = "wages", tag = "{clerk/ann}", prefix = text, key = text };
        await AlterAsync(new() { Restore = "7" });
        try
        {
            await ConsoleVisitor.UntilAsync(
                async () => (await Admin.GetAsync("api/keyspaces"))["keyspaces"]!.AsArray(),
                static all => all.Any(static one => $"{one!["name"]} {one["isRestoring"]}" == "payroll true"));
            await ConsoleVisitor.UntilAsync(
                async () => (await Admin.AskAsync("api/applications", new { }))["unsearched"]!.ToJsonString(),
                static unsearched => unsearched == """["payroll (being restored)"]""");
            string[] routes =
            [
                "data/keys", "data/value", "data/changes", "data/streams", "applications/states", "applications/state",
                "applications/indexes",
            ];
            foreach (var route in routes)
            {
                using var refusal = await Admin.SendOnceAsync($"api/{route}", request);
                var problem = JsonNode.Parse(await refusal.Content.ReadAsStringAsync())!;
                Assert.Equal((route, "restoring", false), (route, (string?)problem["kind"], (bool?)problem["mayAskLocal"]));
                Assert.Contains("payroll", (string?)problem["message"]);
            }

            // A restore leaves locks alone.
            await Admin.AskAsync("api/data/locks", new { keyspace = "payroll" });
        }
        finally
        {
            await AlterAsync(new() { EndsRestore = true });
        }

        await Admin.AskAsync("api/data/keys", request);

        Task AlterAsync(KeyspaceChange change) =>
            ConsoleVisitor.UntilAsync(() => shared.Client.AlterKeyspaceAsync("payroll", change), static result => result is Applied);
    }

    [Fact]
    public async Task The_doctor_card_has_the_findings_of_the_command()
    {
        await shared.Client.Keyspace("default").PutAsync("attic/index/old.1/e/61/{order/1}", "");
        var run = new Commands.CommandRun(new()) { OtherClient = shared.Client, Links = shared.Client.Links };

        // The card may have an earlier result, and a busy machine adds findings that pass.
        var (card, _) = await ConsoleVisitor.UntilAsync(
            async () =>
            {
                var (shown, printed) = (Admin.GetAsync("api/doctor"), run.RunAsync("doctor", "--json", "--timeout", "60"));
                var lines = (await printed).Out.Trim().Split('\n').Select(static one => JsonNode.Parse(one));
                var answer = await shown;
                return (Card: Summarize(answer["findings"]!.AsArray().Concat(answer["unchecked"]!.AsArray())), Command: Summarize(lines));
            },
            static both => both.Card == both.Command && both.Card.Contains("attic", StringComparison.Ordinal));
        await shared.Client.Keyspace("default").DeleteRangeAsync(KeyInterval.OfPrefix("attic/"));

        Assert.Contains("note indexes Index old.1 of application attic in keyspace default has only unused keys left", card);

        static string Summarize(IEnumerable<JsonNode?> all) =>
            string.Join('\n', all.Select(static one => $"{one!["severity"]} {one["check"]} {one["text"] ?? one["reason"]}"));
    }

    [Fact]
    public async Task Doctor_finds_the_index_of_an_application_without_global_grains()
    {
        // These entries sort before the application's other keys, and fill the page by which doctor finds applications.
        var shop = new Queries.IndexedShop(shared.Client, "archive");
        await shop.PutOrdersAsync(210);
        await shop.BuildAsync("age.1");
        await shop.DeclareAsync("age.1");
        await shop.Keyspace.PutAsync("archive/index/audits/age.1", """1:{"missing":3,"obsolete":0}""");
        var run = new Commands.CommandRun(new()) { OtherClient = shared.Client, Links = shared.Client.Links };

        var examined = await run.RunAsync("doctor", "--production", "--json", "--timeout", "60");

        Assert.Contains("""check":"indexes","text":"Index age.1 of application archive in keyspace default lacked""", examined.Out);
    }

    [Fact]
    public async Task The_console_and_the_commands_need_only_the_applications_prefix_for_its_streams()
    {
        var run = await Commands.StreamsCommandTests.PrepareAsync(shared.Client, Enumerable.Range(10, 30).Select(static i => $"{i}"));
        using var reader = await shared.AddReaderAsync("sorter", "default", "post/");
        var streams = await reader.ListAsync("api/data/streams", "streams", Request);
        Assert.Equal(31, streams.Count);
        Assert.Matches("""orders:b.*"backlog":3,"lagSeconds":[1-9].*"parked":3""", streams[^1].ToJsonString());
        Assert.Equal(2, (await reader.ListAsync("api/data/subscriptions", "subscriptions", Request)).Count);
        Assert.Equal(3, (await reader.ListAsync("api/data/parked", "events", Request)).Count);
        foreach (var path in new[] { "api/data/streams", "api/data/subscriptions", "api/data/parked" })
        {
            await reader.AskAsync(path, new { keyspace = "default", application = "mart", stream = "a:b:c" }, HttpStatusCode.Forbidden);
            await reader.AskAsync(path, new { keyspace = "default" }, HttpStatusCode.BadRequest);
        }

        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        var user = await shared.Cluster.AddUserAsync("carrier", "default", "post/");
        builder.Configuration.AddConfiguration(shared.Cluster.SettingsFor("dc1", user));
        builder.AddMultiDcClient();
        using var host = builder.Build();
        run.OtherClient = host.Services.GetRequiredService<IMultiDcClient>();
        string[] lines = ["parked post", "list post --after a:b:c", "discard post events:orders:b 7.1", "retry post --all-streams"];
        foreach (var line in lines)
        {
            var ended = await run.RunAsync(["streams", .. line.Split(' '), "--timeout", "120"]);
            Assert.True(ended.ExitCode == 0, ended.Error);
        }

        Assert.Empty(await reader.ListAsync("api/data/parked", "events", Request));

        static object Request(string? after) => new { keyspace = "default", application = "post", stream = "events:orders:b", after };
    }

    [Fact]
    public async Task Parked_events_of_streams_are_counted_and_listed_across_pages()
    {
        // The console reads 500 keys at a time.
        const int Count = 501;
        var parked = Enumerable.Range(0, Count).Select(static i => Commands.StoredStreams.Parked("", "a", Commands.StoredStreams.Gone, i));
        var keyspace = shared.Client.Keyspace("default");
        await Task.WhenAll(Commands.StoredStreams.Create("", "a").Select(one => keyspace.PutAsync($"busy-{one.Key}", one.Value)));
        foreach (var some in parked.Chunk(BatchOperation.MaxOperations))
        {
            await keyspace.BatchAsync(some.Select(static one => Do.Put($"busy-{one.Key}", one.Value)));
        }

        using var reader = await shared.AddReaderAsync("postmaster", "default", "busy-post/");
        var streams = await reader.ListAsync("api/data/streams", "streams", Request);
        Assert.Equal([Count, 3], streams.Select(static one => (int)one["parked"]!));
        var events = await reader.ListAsync("api/data/parked", "events", Request);
        Assert.Equal(Enumerable.Range(0, Count).Select(static i => $"7.{i}"), events.Select(static one => $"{one["token"]}"));

        static object Request(string? after) => new { keyspace = "default", application = "busy-post", stream = "events:orders:a", after };
    }

    [Fact]
    public async Task Any_bytes_can_be_listed_opened_and_downloaded_and_nothing_is_written()
    {
        byte[] key = [.. "raw/"u8, 0xFF, 0x00];
        var value = Encoding.UTF8.GetBytes(Markup.PadRight(200_000));
        Assert.IsType<Applied>(await shared.Client.PutAsync("payroll", key, value));
        await ConsoleVisitor.UntilAsync(
            async () =>
            {
                var before = await ReadLogAsync();
                await BrowseAsync();
                var after = await ReadLogAsync();

                // An election writes too.
                Assert.True(before.Term != after.Term || before.Index == after.Index, $"the log has grown from {before} to {after}");
                return before.Term == after.Term;
            },
            static isProof => isProof);

        async Task BrowseAsync()
        {
            var page = await Admin.AskAsync("api/data/keys", new { keyspace = "payroll", prefix = new { text = "raw/" } });
            var row = Assert.Single(page["rows"]!.AsArray())!;
            Assert.Equal(@"raw/\xFF\x00", TextOf(row["key"]));
            Assert.Equal((Markup.PadRight(120), 200_000), (TextOf(row["entry"]!["value"]), (int)row["entry"]!["size"]!));
            var request = new { keyspace = "payroll", key = new { base64 = (string?)row["key"]!["base64"] } };
            var entry = (await Admin.AskAsync("api/data/value", request))["entry"]!;
            Assert.Equal((64 * 1024, true), (TextOf(entry["value"]).Length, (bool)entry["isCut"]!));
            using var file = await Admin.SendAsync("api/data/download", request);
            Assert.Equal("attachment", file.Content.Headers.ContentDisposition?.DispositionType);
            Assert.Equal("application/octet-stream", file.Content.Headers.ContentType?.MediaType);
            Assert.Equal(value, await file.Content.ReadAsByteArrayAsync());
            await Admin.AskAsync("api/data/locks", new { keyspace = "payroll" });
            await (await Admin.WatchAsync("payroll", "")).FirstAsync();
        }

        async Task<(ulong Term, ulong Index)> ReadLogAsync()
        {
            var leader = await shared.Cluster.LeaderOfAsync(new("payroll", 0));
            return (leader.Term, leader.LastIndex);
        }
    }

    [Fact]
    public async Task A_user_with_one_prefix_sees_nothing_else()
    {
        await PutAsync("default", "shop/1", "shop/2", "shopping", "secret/1");
        await PutAsync("payroll", "shop/1");
        await using var own = await Locks.With(new() { Holder = Markup }).AcquireAsync("shop/till");
        await using var place = await Locks.AcquireSemaphoreAsync("shop/door", 1);
        await using var other = await Locks.AcquireAsync("secret/till");
        using var user = await shared.AddReaderAsync("shop", "default", "shop/");

        Assert.Equal(HttpStatusCode.OK, (await user.Http.GetAsync("")).StatusCode);
        Assert.Equal(
            """{"user":"shop","screens":["data"],"dataRefusal":null,"datacenter":"dc1"}""", (await user.GetAsync("api/me")).ToJsonString());
        Assert.Equal(
            """{"keyspaces":[{"name":"default","canList":true,"shardCount":3,"prefixes":["shop/"]}]}""",
            (await user.GetAsync("api/data/keyspaces")).ToJsonString());
        Assert.Equal(["shop/1", "shop/2"], await ListAsync(user, "shop/"));
        var locks = await user.ListAsync("api/data/locks", "locks", after => new { keyspace = "default", prefix = "shop/", after });
        Assert.Equal(["shop/till ", "shop/door 0"], locks.Select(static one => $"{one["name"]} {one["place"]}"));
        Assert.Equal((Markup, $"{own.Token.Value}"), ((string?)locks[0]["holder"], (string?)locks[0]["token"]));

        foreach (var local in new[] { false, true })
        {
            foreach (var (keyspace, text) in new[] { ("default", "s"), ("default", "secret/1"), ("payroll", "shop/1"), ("none", "shop/1") })
            {
                foreach (var route in new[] { "keys", "value", "download", "changes" })
                {
                    await DeniedAsync($"api/data/{route}", new { keyspace, prefix = new { text }, key = new { text }, local });
                }

                await DeniedAsync("api/data/locks", new { keyspace, prefix = text, local });
            }

            await DeniedAsync("api/data/keys", new { keyspace = "default", local });
            await DeniedAsync("api/data/locks", new { keyspace = "default", local });
            await DeniedAsync("api/services", new { local });
        }

        await DeniedAsync("api/data/value", new { keyspace = "flags", key = new { text = "shop/1" } });
        foreach (var path in new[] { "api/doctor", "shards", "events" })
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await user.Http.GetAsync(path)).StatusCode);
        }

        using var stranger = shared.Stranger();
        Assert.Equal(HttpStatusCode.Forbidden, (await stranger.Http.GetAsync("api/me")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await stranger.SendAsync("api/data/keys", new { keyspace = "default" })).StatusCode);

        async Task DeniedAsync(string path, object request) =>
            Assert.Equal("denied", (string?)(await user.AskAsync(path, request, HttpStatusCode.Forbidden))["kind"]);
    }

    [Fact]
    public async Task A_stream_has_only_the_users_keys_and_ends_with_his_right()
    {
        using var user = await shared.AddReaderAsync("live", "default", "live/");
        var messages = await user.WatchAsync("default", "live/");
        await PutAsync("default", "lively", "live/1");
        Assert.IsType<Applied>(await shared.Client.DeleteAsync("default", "live/1"));
        var (seen, end) = (new List<string>(), (string?)null);
        await foreach (var message in messages)
        {
            var changes = message["changes"]!.AsArray();
            seen.AddRange(changes.Select(static change => $"{TextOf(change!["key"])} {change["entry"]?["value"]!["text"]}"));
            end = (string?)message["end"]?["kind"];
            if (changes.Count > 0 && seen.Count == 2)
            {
                var rights = shared.Client.Links!.TryGetLink(new("dc1"), out var link)
                    && link.TryGetGrain<IAccessGrain>("dc1", out var grain)
                    ? grain : throw new InvalidOperationException("the client is not connected");
                await ConsoleVisitor.UntilAsync(() => rights.RevokeAsync("live", null, null), static reply => reply.Failure is not Unknown);
            }
        }

        Assert.Equal(["live/1 of live/1", "live/1 "], seen);
        Assert.Equal("denied", end);
    }

    [Fact]
    public async Task Registers_open_by_key_and_wrong_requests_are_told_why()
    {
        await ConsoleVisitor.UntilAsync(() => shared.Client.PutAsync("flags", "on", "yes"), static result => result is Applied);
        var answer = await Admin.AskAsync("api/data/value", new { keyspace = "flags", key = new { text = "on" } });
        Assert.Equal("yes", TextOf(answer["entry"]!["value"]));
        (string Route, object Request, int Status, string Kind)[] cases =
        [
            ("keys", new { keyspace = "flags" }, 409, "noScan"),
            ("changes", new { keyspace = "flags" }, 409, "noScan"),
            ("keys", new { keyspace = "none" }, 404, "unknownKeyspace"),
            ("download", new { keyspace = "default", key = new { text = "none" } }, 404, "absent"),
            ("keys", new { keyspace = ShardId.Ring.Keyspace }, 403, "denied"),
            ("value", new { keyspace = ShardId.Ring.Keyspace, key = new { text = "access" } }, 403, "denied"),
            ("keys", new { keyspace = "multidc.acceptor.flags" }, 403, "denied"),
            ("keys", new { keyspace = Markup }, 400, "invalid"),
            ("keys", new { }, 400, "invalid"),
            ("keys", new { keyspace = "default", limit = 101 }, 400, "invalid"),
            ("keys", new { keyspace = "default", after = "?" }, 400, "invalid"),
            ("keys", new { keyspace = "default", after = new byte[2000] }, 400, "invalid"),
            ("value", new { keyspace = "default" }, 400, "invalid"),
            ("value", new { keyspace = "default", key = new { text = new string('k', 1025) } }, 400, "invalid"),
        ];
        foreach (var (route, request, status, kind) in cases)
        {
            Assert.Equal(kind, (string?)(await Admin.AskAsync($"api/data/{route}", request, (HttpStatusCode)status))["kind"]);
        }

        using var form = await Admin.Http.PostAsync("api/data/keys", new StringContent("""{"keyspace":"default"}"""));
        Assert.Equal(HttpStatusCode.BadRequest, form.StatusCode);
    }

    [Fact]
    public async Task Locks_come_in_pages()
    {
        var names = Enumerable.Range(10, 55).Select(static i => i % 2 == 0 ? $"many/{i}" : $"many/{{{i}}}").ToArray();
        var held = await Task.WhenAll(names.Select(name => Locks.With(new() { TimeToLive = TimeSpan.FromHours(1) }).AcquireAsync(name)));
        var locks = await Admin.ListAsync("api/data/locks", "locks", after => new { keyspace = "default", prefix = "many/", after });
        Assert.Equal(names.Order(), locks.Select(static one => (string)one["name"]!).Order());
        await Task.WhenAll(held.Select(static one => one.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task Services_have_their_health_by_datacenter_and_a_user_sees_his_own()
    {
        await RegisterAsync(Markup, "dc1", "a", "passing");
        await RegisterAsync(Markup, "dc1", "a1", "warning");
        await RegisterAsync(Markup, "dc2", "b", null);
        await Task.WhenAll(Enumerable.Range(100, 101).Select(i => RegisterAsync($"s{i}", "dc1", "a", null)));
        await Task.WhenAll(Enumerable.Range(100, 51).Select(i => RegisterAsync("wide", "dc1", $"w{i}", "passing")));
        var all = await Admin.ListAsync("api/services", "services", static after => new { after });
        Assert.Equal(103, all.Count(static one => (string?)one["name"] != "golden"));
        var wide = await Admin.ListAsync("api/services/instances", "instances", static after => new { service = "wide", after });
        Assert.Equal(Enumerable.Range(100, 51).Select(static i => $"w{i} passing"), wide.Select(static i => $"{i["id"]} {i["status"]}"));

        using var user = await shared.AddReaderAsync("till", "consul", $"service/{Uri.EscapeDataString(Markup)}/");
        Assert.Equal("""["data","services"]""", (await user.GetAsync("api/me"))["screens"]!.ToJsonString());
        var service = Assert.Single(await user.ListAsync("api/services", "services", static after => new { after }));
        Assert.Equal(Markup, (string?)service["name"]);
        Assert.Equal(
            """[{"name":"dc1","passing":1,"warning":1,"critical":0},{"name":"dc2","passing":0,"warning":0,"critical":1}]""",
            service["datacenters"]!.ToJsonString());
        Assert.Empty(await user.ListAsync("api/services/instances", "instances", static after => new { service = "wide", after }));
    }

    [Fact]
    public async Task Without_a_majority_it_says_so_and_shows_the_local_state_as_possibly_old()
    {
        await PutAsync("default", "old/1", "old/2", "old/3");
        var prefix = new { text = "old/" };
        await ConsoleVisitor.UntilAsync(
            () => Admin.AskAsync("api/data/keys", new { keyspace = "default", prefix, local = true }),
            static page => page["rows"]!.AsArray().Count == 3);
        shared.Cluster.Isolate("dc1");
        try
        {
            using var refusal = await Admin.SendOnceAsync("api/data/keys", new { keyspace = "default", prefix });
            var problem = JsonNode.Parse(await refusal.Content.ReadAsStringAsync())!;
            Assert.Equal(("noMajority", true), ((string?)problem["kind"], (bool?)problem["mayAskLocal"]));
            var page = await Admin.AskAsync("api/data/keys", new { keyspace = "default", prefix, local = true });
            Assert.Equal((3, true), (page["rows"]!.AsArray().Count, (bool)page["possiblyOld"]!));
            var value = await Admin.AskAsync("api/data/value", new { keyspace = "default", key = new { text = "old/1" }, local = true });
            Assert.Equal(("of old/1", true), (TextOf(value["entry"]!["value"]), (bool)value["possiblyOld"]!));
        }
        finally
        {
            shared.Cluster.Heal();
        }

        Assert.Equal(["old/1", "old/2", "old/3"], await ListAsync(Admin, "old/"));
    }

    /// <summary>If the file changes, change the page's types too. MULTIDC_REWRITE=1 writes it.</summary>
    [Fact]
    public async Task The_routes_answer_as_the_golden_file_says()
    {
        var (keyspace, name) = ("default", new { text = "golden/1" });
        var messages = await Admin.WatchAsync(keyspace, "golden/");
        Assert.IsType<Applied>(await shared.Client.PutAsync(keyspace, name.text, "{}", new TimeToLive(TimeSpan.FromHours(1))));
        await using var held = await Locks.With(new() { Holder = "till-3", TimeToLive = TimeSpan.FromHours(1) }).AcquireAsync("golden");
        await RegisterAsync("golden", "dc1", "a", "passing");
        var value = await ConsoleVisitor.UntilAsync(
            () => Admin.AskAsync("api/data/value", new { keyspace, key = name }), static answer => answer["ttlMs"] is not null);
        Assert.InRange((long)value["ttlMs"]!, 1, 2 * 3_600_000);

        // All silos of the test are on one machine.
        var doctor = await Admin.GetAsync("api/doctor");
        Assert.NotEmpty(doctor["findings"]!.AsArray());
        var services = await Admin.ListAsync("api/services", "services", static after => new { after });
        JsonNode[] answers =
        [
            await Admin.GetAsync("api/me"),
            await Admin.GetAsync("api/data/keyspaces"),
            await Admin.AskAsync("api/data/keys", new { keyspace, prefix = new { text = "golden/" } }),
            value,
            await messages.FirstAsync(static message => message["changes"]!.AsArray().Count > 0),
            await ConsoleVisitor.UntilAsync(
                () => Admin.AskAsync("api/data/locks", new { keyspace, prefix = "golden" }),
                static page => page["locks"]![0]!["ttlMs"] is not null),
            await Admin.AskAsync("api/services", new { after = "t"u8.ToArray() }),
            services.Single(static one => (string?)one["name"] == "golden"),
            await Admin.AskAsync("api/services/instances", new { service = "golden" }),
            await Admin.AskAsync("api/data/keys", new { keyspace = "flags" }, HttpStatusCode.Conflict),
            FieldsOf(doctor), FieldsOf(doctor["findings"]![0]!), FieldsOf(doctor["unchecked"]![0]!),
        ];
        var lines = answers.Select(static answer => WithoutNumbers(answer).ToJsonString()).ToArray();
        var file = Repository.PathOf("tests", "MultiDc.Host.Tests", "Web", "DataRoutes.txt");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            await File.WriteAllLinesAsync(file, lines);
        }

        Assert.Equal(await File.ReadAllLinesAsync(file), lines);

        static JsonArray FieldsOf(JsonNode node) => [.. node.AsObject().Select(static field => (JsonNode)field.Key)];
    }

    // Times and revisions differ from run to run. Their types stay.
    private static JsonNode WithoutNumbers(JsonNode node) => node switch
    {
        JsonArray array => new JsonArray([.. array.Select(static one => WithoutNumbers(one!))]),
        JsonObject fields => new JsonObject(fields.Select(static field => KeyValuePair.Create(field.Key, field switch
        {
            { Value: null } => null,
            { Key: "at" or "ttlMs" } => JsonValue.Create(0 * (long)field.Value),
            { Key: "revision" or "createRevision" or "token" } => JsonValue.Create($"{Math.Sign(decimal.Parse((string)field.Value!))}"),
            _ => WithoutNumbers(field.Value),
        }))),
        _ => node.DeepClone(),
    };

    private static string TextOf(JsonNode? bytes) => (string)bytes!["text"]!;

    private static async Task<string[]> ListAsync(ConsoleVisitor visitor, string text, int limit = 50, bool folders = false) =>
    [
        .. (await visitor.ListAsync(
            "api/data/keys", "rows", after => new { keyspace = "default", prefix = new { text }, after, limit, folders }))
            .Select(static row => TextOf(row["key"])),
    ];

    private async Task PutAsync(string keyspace, params string[] keys) => Assert.All(
        await Task.WhenAll(keys.Select(key => shared.Client.PutAsync(keyspace, key, $"of {key}"))),
        static result => Assert.IsType<Applied>(result));

    // As a gateway of Consul's API stores it. A check without a result is critical.
    private async Task RegisterAsync(string name, string datacenter, string id, string? status)
    {
        var key = $"service/{Uri.EscapeDataString(name)}/{datacenter}/{datacenter}/{id}";
        var registration = $$"""
            {"format":1,"datacenter":"{{datacenter}}","node":"{{datacenter}}","name":"{{name}}","id":"{{id}}","address":"till-3",
            "port":8080,"tags":["v2"],"checks":[{"id":"c","name":"Alive","kind":"external"}]}
            """;
        Assert.IsType<Applied>(await shared.Client.PutAsync("consul", key, registration));
        if (status is not null)
        {
            var result = $$"""{"format":1,"status":"{{status}}","output":"fine"}""";
            Assert.IsType<Applied>(await shared.Client.PutAsync("consul", $"{key}#c", result));
        }
    }
}
