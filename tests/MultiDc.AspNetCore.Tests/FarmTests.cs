using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Xml.Linq;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.Medallion;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Server.Hosting;

namespace MultiDc.AspNetCore.Tests;

/// <summary>Three datacenters with TLS. Each application has a user who may write its prefix only.</summary>
public sealed class FarmCluster : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2, UseTls = true });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[Trait("Tier", "cluster")]
public sealed partial class FarmTests(FarmCluster shared) : IClassFixture<FarmCluster>
{
    private readonly MultiDcTestCluster cluster = shared.Cluster;

    [Fact]
    public async Task A_farm_survives_a_datacenter()
    {
        var user = await cluster.AddUserAsync("shop", "default", "shop/");
        var (keys, browser) = (cluster.ClientIn("dc2").Keyspace("default"), new CookieContainer());
        await keys.PutAsync("shop/{config}/Mail:Host", "first");
        var formerRun = await keys.GetStringAsync("shop/singleton/{mail}/last-run");
        await using var first = await WebProcess.StartAsync(cluster.SettingsFor("dc1", user), "shop", PageExamples.AddAll);
        await first.AskAsync(browser, "/login");
        Assert.Equal("ada:tea", await first.AskAsync(browser, "/cart?add=tea"));
        await Eventually.HoldsAsync(async () => await keys.GetStringAsync("shop/singleton/{mail}/last-run") != formerRun);
        var firstRun = await keys.GetStringAsync("shop/singleton/{mail}/last-run");

        await cluster.KillAsync("dc1");
        try
        {
            await first.DisposeAsync();

            // It starts only now, so all that it knows comes from the datacenters that are left.
            await using var second = await WebProcess.StartAsync(cluster.SettingsFor("dc2", user), "shop", PageExamples.AddAll);
            Assert.Equal("ada:tea,milk", await second.AskAsync(browser, "/cart?add=,milk"));
            Assert.Equal(":", await second.AskAsync(new(), "/cart"));

            var settings = second.Get<IConfiguration>();
            Assert.Equal("first", settings["Mail:Host"]);
            await PageExamples.ChangeSettingsAsync(second.Get<IMultiDcClient>());
            await Eventually.HoldsAsync(() => settings["Mail:Host"] == "smtp.example.org");

            Assert.IsAssignableFrom<Applied>(await PageExamples.PayAsync(second.Get<IDistributedLockProvider>()));
            await Eventually.HoldsAsync(async () => await keys.GetStringAsync("shop/singleton/{mail}/last-run") != firstRun);
            Assert.True(second.Log.Has(6430));
        }
        finally
        {
            await cluster.RestartAsync("dc1");
            await cluster.WaitUntilAllRunAsync();
        }
    }

    [Fact]
    public async Task The_web_tier_of_an_application_has_every_feature_but_cannot_change_state_or_settings()
    {
        var layout = ApplicationLayout.Of("shop", null, null);
        TestUser? user = null;
        foreach (var role in layout.DescribeRoles().Where(role => role.User == layout.WebUser))
        {
            user = await cluster.AddUserAsync(role.User, role.Keyspace, role.Prefix, role.Right);
        }

        var (keys, browser) = (cluster.ClientIn("dc2").Keyspace("default"), new CookieContainer());
        var formerRun = await keys.GetStringAsync("shop/singleton/{mail}/last-run");
        await using var web = await WebProcess.StartAsync(cluster.SettingsFor("dc2", user), "shop", PageExamples.AddAll);
        await web.AskAsync(browser, "/login");
        Assert.Equal("ada:tea", await web.AskAsync(browser, "/cart?add=tea"));
        Assert.IsAssignableFrom<Applied>(await PageExamples.PayAsync(web.Get<IDistributedLockProvider>()));
        await (await web.Get<IDistributedLockProvider>().AcquireLockAsync("no tag")).DisposeAsync();
        await keys.PutAsync("shop/{config}/Web:Title", "news");
        await Eventually.HoldsAsync(() => web.Get<IConfiguration>()["Web:Title"] == "news");
        await Eventually.HoldsAsync(async () => await keys.GetStringAsync("shop/singleton/{mail}/last-run") != formerRun);
        Assert.False(web.Log.Has(6440));

        foreach (var key in new[] { "shop/state/{cart/ann}/cart", "shop/reminders/a", "shop/clusters/{a}/table", "shop/{config}/A" })
        {
            var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(
                () => web.Get<IMultiDcClient>().Keyspace("default").PutAsync(key, "changed"));
            Assert.Equal(RejectionReason.AccessDenied, refusal.Reason);
        }
    }

    [Fact]
    public async Task Two_farms_that_start_for_the_first_time_at_one_moment_have_one_key()
    {
        var user = await cluster.AddUserAsync("fresh", "default", "fresh/");
        using var meeting = new Meeting(2);
        var farms = await Task.WhenAll(Start("dc2"), Start("dc3"));
        await using var one = farms[0];
        await using var other = farms[1];

        Assert.Equal(1, meeting.CurrentPhaseNumber);
        Assert.Equal(1, await cluster.ClientIn("dc2").Keyspace("default").CountAsync("fresh/{keys}/v1/"));
        Assert.Single(farms, static farm => farm.Log.Has(6410));
        foreach (var (from, to) in new[] { (one, other), (other, one) })
        {
            var browser = new CookieContainer();
            await from.AskAsync(browser, "/login");
            Assert.Equal("ada:", await to.AskAsync(browser, "/cart"));
        }

        Task<WebProcess> Start(string datacenter) => WebProcess.StartAsync(
            cluster.SettingsFor(datacenter, user),
            "fresh",
            builder => builder.Services.AddMultiDcCache().AddDataProtection().PersistKeysToMultiDc().AddKeyEscrowSink(meeting));
    }

    [Fact]
    public async Task A_keyspace_that_is_dropped_and_restored_serves_again()
    {
        var keys = cluster.Client.Keyspace("web");
        (await keys.Client.CreateKeyspaceAsync("web", 1)).EnsureApplied("web");
        await keys.PutAsync("wiki/{config}/A", "1");
        var user = await cluster.AddUserAsync("wiki", "web", "wiki/");
        await using var process = await WebProcess.StartAsync(cluster.SettingsFor("dc2", user), "wiki", static builder =>
        {
            builder.AddMultiDcConfiguration(Web);
            builder.Services.AddMultiDcCache(Web).AddDataProtection().PersistKeysToMultiDc(Web);
        });
        var (browser, settings, cache) = (new CookieContainer(), process.Get<IConfiguration>(), process.Get<IDistributedCache>());
        Assert.Equal(":tea", await process.AskAsync(browser, "/cart?add=tea"));

        var links = keys.Client.Links!;
        Assert.True(links.TryGetLink(links.Local, out var link));
        Assert.True(link.TryGetGrain<IOperatorGrain>(links.Local.Value, out var operators));
        Assert.IsNotType<Rejected>(await operators.DropKeyspaceAsync("web", null));
        await Eventually.HoldsAsync(() => process.Log.Of(6422).Any(static line => line.Contains("UnknownKeyspace")));
        Assert.Equal("1", settings["A"]);
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => cache.GetAsync("a"));

        Assert.Null((await operators.RestoreKeyspaceAsync("web", null)).Failure);
        await Eventually.HoldsAsync(() => process.Log.Has(6424));
        Assert.Equal(":tea,milk", await process.AskAsync(browser, "/cart?add=,milk"));
        await process.Get<IMultiDcClient>().Keyspace("web").PutAsync("wiki/{config}/A", "2");
        await Eventually.HoldsAsync(() => settings["A"] == "2");

        static void Web(MultiDcApplicationOptions options) => options.Keyspace = "web";
    }

    [Theory]
    [InlineData("settings")]
    [InlineData("cache")]
    [InlineData("client")]
    public async Task The_settings_file_is_all_that_a_web_application_needs(string first)
    {
        var name = $"file-{first}";
        var settings = cluster.SettingsFor("dc2", await cluster.AddUserAsync(name, "default", $"{name}/")).AsEnumerable()
            .Append(new("MultiDc:Application", name)).Where(static one => one.Value is not null).ToDictionary();
        using var folder = new TemporaryFolder();
        var file = folder.File("multidc.json", JsonSerializer.Serialize(settings));

        // With a datacenter's name, a client that misses the file fails instead of trying this machine's local silo.
        string[] arguments = [$"MultiDc:Orleans:SettingsFile={file}", "MultiDc:Datacenter=dc2"];
        var onlyFile = new ConfigurationBuilder().AddCommandLine(arguments).Build();

        await using var process = await WebProcess.StartAsync(onlyFile, "", builder =>
        {
            _ = first switch
            {
                "settings" => builder.AddMultiDcConfiguration(),
                "client" => builder.AddMultiDcClient(),
                _ => builder,
            };
            builder.Services.AddMultiDcCache().AddMultiDcLockProvider().AddDataProtection().PersistKeysToMultiDc();
        });

        var browser = new CookieContainer();
        await process.AskAsync(browser, "/login");
        Assert.Equal("ada:tea", await process.AskAsync(browser, "/cart?add=tea"));
        Assert.Equal(1, await cluster.ClientIn("dc2").Keyspace("default").CountAsync($"{name}/cache/"));
        Assert.False(process.Log.Has(6440));
    }

    [Fact]
    public async Task A_missing_permission_stops_the_start_and_the_remedy_names_the_prefix()
    {
        var settings = cluster.SettingsFor("dc2", await cluster.AddUserAsync("blog", "default", "blog/"));
        await RefusedAsync("write", "cache", static builder => builder.Services.AddMultiDcCache());
        await RefusedAsync("write", "{keys}", static builder => builder.Services.AddDataProtection().PersistKeysToMultiDc());
        await RefusedAsync("write", "lock", static builder => builder.Services.AddMultiDcLockProvider());
        await RefusedAsync(
            "write", "singleton", static builder => builder.Services.AddMultiDcSingletonService<PageExamples.Mailer>("mail"));
        await RefusedAsync("read", "{config}", static builder => builder.AddMultiDcConfiguration());

        async Task RefusedAsync(string right, string area, Action<WebApplicationBuilder> configure)
        {
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => WebProcess.StartAsync(settings, "news", configure));
            Assert.Contains($"multidc access grant blog {right} default --prefix news/{area}/", refusal.Message);
        }
    }

    [Fact]
    public void Settings_of_a_MultiDc_that_is_away_end_the_start_with_the_remedy()
    {
        // The port is this test's, and nobody listens.
        using var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration["ConnectionStrings:multidc"] = $"{port.LocalEndPoint}";

        var away = Assert.Throws<InvalidOperationException>(
            () => builder.AddMultiDcConfiguration(static o => o.StartTimeout = TimeSpan.FromMilliseconds(200)));
        Assert.Contains("Optional", away.Message);
        Assert.Equal(RejectionReason.Unavailable, Assert.IsType<MultiDcRejectedException>(away.InnerException).Reason);
    }

    [Fact]
    public void A_silo_does_not_wait_for_itself()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.UseOrleans(static silo => silo.UseMultiDc(static options =>
        {
            (options.Datacenter, options.DataFolder) = ("dc1", Path.Combine(AppContext.BaseDirectory, "unused"));
            options.Datacenters.Add(new() { Name = "dc1" });
        }));
        Assert.Contains("is a silo", Assert.Throws<InvalidOperationException>(() => builder.AddMultiDcConfiguration()).Message);
        builder.AddMultiDcConfiguration(static o => o.Optional = true);
        Assert.Contains("MultiDc", ((IConfigurationRoot)builder.Configuration).Providers.Last().ToString());
    }

    // The key manager calls it after it has found no key, and before it stores its own.
    private sealed class Meeting(int participants) : Barrier(participants), IKeyEscrowSink
    {
        public void Store(Guid keyId, XElement element) => SignalAndWait(Eventually.Patience);
    }
}
