using System.Net;
using System.Net.Sockets;
using System.Xml.Linq;
using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Grains;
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
        await using var first = await WebProcess.StartAsync(cluster.SettingsFor("dc1", user), "shop", PageExamples.AddAll);
        await first.AskAsync(browser, "/login");
        Assert.Equal("ada:tea", await first.AskAsync(browser, "/cart?add=tea"));
        await Eventually.HoldsAsync(async () => await keys.GetEntryAsync("shop/{mail}/last-run") is not null);
        var firstRun = await keys.GetStringAsync("shop/{mail}/last-run");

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
            await Eventually.HoldsAsync(async () => await keys.GetStringAsync("shop/{mail}/last-run") != firstRun);
            Assert.True(second.Log.Has(6430));
        }
        finally
        {
            await cluster.RestartAsync("dc1");
            await cluster.WaitUntilAllRunAsync();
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

    [Fact]
    public async Task A_user_cannot_use_another_application_and_is_told_the_remedy()
    {
        var user = await cluster.AddUserAsync("blog", "default", "blog/");
        await using var process = await WebProcess.StartAsync(
            cluster.SettingsFor("dc2", user), "news", static builder => builder.Services.AddMultiDcCache());
        var denied = await Assert.ThrowsAsync<MultiDcRejectedException>(() => process.Get<IDistributedCache>().GetAsync("a"));
        Assert.Equal(RejectionReason.AccessDenied, denied.Reason);
        Assert.Contains("multidc access grant", denied.Message);
    }

    [Fact]
    public void Settings_of_a_MultiDc_that_is_away_end_the_start_with_the_remedy()
    {
        // The port is this test's, and nobody listens.
        using var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:multidc"] = $"{port.LocalEndPoint}";

        var away = Assert.Throws<InvalidOperationException>(
            () => builder.AddMultiDcConfiguration(static o => o.StartTimeout = TimeSpan.FromMilliseconds(200)));
        Assert.Contains("Optional", away.Message);
        Assert.Equal(RejectionReason.Unavailable, Assert.IsType<MultiDcRejectedException>(away.InnerException).Reason);
    }

    [Fact]
    public void A_silo_does_not_wait_for_itself()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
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
