using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Ring;
using MultiDc.Testing;
using MultiDc.Testing.Cluster;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>Three datacenters with TLS and permissions. Each test has its own application.</summary>
public sealed class SharedSystem : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new() { UseTls = true, ShardCount = 2 });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(nameof(SharedSystem))]
public sealed class SharedSystemTests : ICollectionFixture<SharedSystem>;

[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster")]
public sealed class StartupTests(SharedSystem system)
{
    private const string Creates = "MultiDc:Orleans:CreateKeyspaces=true";

    // A busy machine must not cost a silo its lease, or its start.
    private static readonly string[] Patient = ["MultiDc:Orleans:LeaseTime=1m", "MultiDc:Orleans:StartupTimeout=5m"];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly MultiDcTestCluster cluster = system.Cluster;

    [Fact]
    public async Task An_idle_silo_starts_no_traces()
    {
        using var silo = Hosts.Silo("idle", cluster.SettingsFor("dc1"), [Creates, "MultiDc:Orleans:StartupTimeout=5m"]);
        await silo.StartAsync();
        await silo.Cart().AddAsync("tea");

        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "MultiDc",
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = span => spans.Enqueue(span.SetTag("stack", Environment.StackTrace)),
        };
        ActivitySource.AddActivityListener(listener);

        // The silo renews its lease several times, and scans its records twice.
        await Task.Delay(TimeSpan.FromSeconds(12));
        var whileIdle = spans.Where(static span => span.GetTagItem("multidc.keyspace") is string name && name.StartsWith("idle")).ToArray();
        using var trace = new Activity("test").Start();
        await silo.Services.GetRequiredService<IMultiDcClient>().Keyspace("idle").ScanAsync("none/").ToListAsync();
        trace.Stop();
        await silo.StopAsync();

        Assert.True(whileIdle is [], string.Join("\n\n", whileIdle.Select(static span => span.GetTagItem("stack")).Distinct()));
        Assert.Contains(spans, span => span.TraceId == trace.TraceId);
    }

    [Fact]
    public async Task Two_datacenters_and_a_client_share_grains_reminders_and_streams()
    {
        using var first = Hosts.Silo("shop", cluster.SettingsFor("dc1"), [Creates, .. Patient]);
        using var second = Hosts.Silo("shop", cluster.SettingsFor("dc2"), [Creates, .. Patient]);
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        var web = Hosts.Begin(cluster.SettingsFor("dc2"), Patient);
        web.UseOrleansClient(static client => client.UseMultiDcApplication("shop"));
        using var client = web.Build();
        await client.StartAsync();

        await first.Cart().AddAsync("tea");
        await second.Cart().RemindAsync();
        await client.GiveAsync("milk");

        await UntilAsync(client, "tea, milk in shop-dc1");
        Assert.True(await first.Cart().HasReminderAsync());
        Assert.Contains("multidc", (await second.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Keys);
        var keyspaces = (await cluster.Client.GetRingAsync())!.Keyspaces.ToDictionary(static one => one.Name);
        Assert.Equal((KeyspacePurpose.Application, true), (keyspaces["shop"].Purpose, keyspaces["shop"].HasTransactions));
        Assert.Equal(KeyspacePurpose.Membership, keyspaces["shop-cluster"].Purpose);
        Assert.Equal(["clusters"], await AreasAsync("shop-cluster", "shop/"));
        Assert.Superset(new HashSet<string> { "state", "reminders", "streams" }, await AreasAsync("shop", "shop/"));
        await client.StopAsync();
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [Fact]
    public async Task An_application_with_separate_providers_keeps_its_data_and_its_cluster_when_it_switches()
    {
        const string SameCluster = "Orleans:ClusterId=default";
        const string SameTable = "MultiDc:Orleans:MembershipKeyspace=default";
        const string SameData = "MultiDc:Orleans:Keyspace=default";
        var builder = Hosts.Begin(cluster.SettingsFor("dc1"), "MultiDc:Application=mart");
        builder.Services.AddSingleton(new Deliveries { AreRefused = true });
        builder.UseOrleans(static silo => silo
            .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
            .AddMultiDcStreams("events", static streams => streams.ParkPoisonEvents = false)
            .UseMultiDcGlobalGrains(static global => (global.AllApplicationGrains, global.LeaseTime) = (true, TimeSpan.FromMinutes(1))));
        using var former = builder.Build();
        await former.StartAsync();
        await former.Cart().AddAsync("tea");
        await former.Cart().RemindAsync();
        await former.GiveAsync("milk");

        Assert.Contains("Its data is in keyspace 'default'", await RefusalAsync("mart", null, SameCluster, Creates));
        Assert.Contains("MembershipKeyspace to 'default'", await RefusalAsync("mart", null, SameCluster, SameData, Creates));
        Assert.Contains("Set Orleans:ClusterId to 'default'", await RefusalAsync("mart", null, SameData, SameTable));
        Assert.DoesNotContain((await cluster.Client.GetRingAsync())!.Keyspaces, static one => one.Name is "mart" or "mart-cluster");

        using var next = Hosts.Silo("mart", cluster.SettingsFor("dc1"), [SameCluster, SameData, SameTable, .. Patient]);
        await next.StartAsync();
        Assert.Equal("tea in default", await next.Cart().DescribeAsync());
        await former.StopAsync();

        await UntilAsync(next, "tea, milk in default");
        Assert.True(await next.Cart().HasReminderAsync());
        await next.StopAsync();
    }

    [Fact]
    public async Task Reminders_are_not_left_behind_although_the_state_is_found()
    {
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync("post", 1));
        await cluster.Client.Keyspace("post").WithTimeout(Patience).PutAsync("post/state/{cart/ann}/cart", "1:{}");
        await cluster.Client.Keyspace("default").WithTimeout(Patience).PutAsync("post/reminders/0000ABCD/{cart/ann}/expire", "1:{}");

        Assert.Contains("It has reminders in keyspace 'default'", await RefusalAsync("post", null, Creates));
    }

    [Fact]
    public async Task Reminders_can_have_a_keyspace_of_their_own_and_no_setting_leaves_data_behind()
    {
        const string Separate = "MultiDc:Orleans:ReminderKeyspace=bell-reminders";
        using (var silo = Hosts.Silo("bell", cluster.SettingsFor("dc1"), [Separate, Creates, .. Patient]))
        {
            await silo.StartAsync();
            await silo.Cart().AddAsync("tea");
            await silo.Cart().RemindAsync();
            Assert.True(await silo.Cart().HasReminderAsync());
            await silo.StopAsync();
        }

        Assert.Equal(["keytypes", "reminders", "ticks"], await AreasAsync("bell-reminders", "bell/"));
        Assert.DoesNotContain("reminders", await AreasAsync("bell", "bell/"));
        Assert.Contains("ReminderKeyspace to 'bell-reminders'", await RefusalAsync("bell", null));
        Assert.Contains("ReminderKeyspace to 'bell-reminders'", await RefusalAsync("bell", null, $"{Separate}2"));
        Assert.Contains("Its data is in keyspace 'bell',", await RefusalAsync("bell", null, Separate, "MultiDc:Orleans:Keyspace=bel"));

        await cluster.Client.Keyspace("bell").WithTimeout(Patience).PutAsync("bell/reminders/0000ABCD/{cart/ann}/expire", "1:{}");
        Assert.Contains("It has reminders in keyspace 'bell',", await RefusalAsync("bell", null, Separate));
    }

    [Fact]
    public async Task Providers_with_a_keyed_client_are_checked_too()
    {
        var builder = Hosts.Begin(cluster.SettingsFor("dc1"), Patient);
        builder.Services.AddKeyedSingleton("own", cluster.Client);
        builder.UseOrleans(static silo => silo
            .AddMultiDcGrainStorage("carts", static storage => (storage.ServiceKey, storage.Keyspace) = ("own", "absent"))
            .UseMultiDcApplication("keyed"));
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync());

        Assert.Contains("Keyspace 'absent' does not exist", refusal.Message);
    }

    [Fact]
    public async Task Settings_that_the_call_could_not_see_stop_the_start()
    {
        var builder = Hosts.Begin(cluster.SettingsFor("dc1"), "MultiDc:Orleans:Keyspace=default");
        builder.Services.AddOrleans(static silo => silo.UseMultiDcApplication("blind"));
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync());

        Assert.Contains("could not see the section MultiDc:Orleans", refusal.Message);
    }

    [Fact]
    public async Task One_message_lists_every_missing_keyspace_and_permission()
    {
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync("bank", 1));
        var reader = await cluster.AddUserAsync("bank", "bank", "bank/", Access.AccessRight.Read);

        Assert.Equal(
            "UseMultiDcApplication: application 'bank' cannot start. User 'bank' has no permission to write 'bank/' in keyspace 'bank'. "
            + "Keyspace 'bank-cluster' does not exist. An administrator can set the application up with 'multidc app create bank'.",
            await RefusalAsync("bank", reader));
        Assert.Empty(await AreasAsync("bank", ""));
        Assert.Contains(
            "User 'bank' has no permission to write 'other/' in keyspace 'bank', so check that the application has the right certificate",
            await RefusalAsync("other", reader, "MultiDc:Orleans:Keyspace=bank"));
    }

    [Fact]
    public async Task A_wrong_address_is_named()
    {
        var address = $"127.0.0.1:{TestPorts.Next()}";
        using var host = Hosts.Silo(
            "shop", null, $"ConnectionStrings:multidc=Gateways={address};Timeout=2", "MultiDc:Orleans:StartupTimeout=3s");

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync());

        Assert.Contains("MultiDc is still unavailable", refusal.Message);
        Assert.Contains(address, refusal.Message);
        Assert.Contains("Check the gateways' addresses", refusal.Message);
    }

    private static Task<string> UntilAsync(IHost host, string expected) => Poll.UntilAsync(
        expected,
        async () =>
        {
            try
            {
                return await host.Cart().DescribeAsync();
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException)
            {
                return exception.Message;
            }
        },
        seen => seen == expected, static seen => seen, Patience);

    private async Task<string> RefusalAsync(string name, TestUser? user, params string[] settings)
    {
        using var host = Hosts.Silo(name, cluster.SettingsFor("dc1", user), [.. settings, .. Patient]);
        return (await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync())).Message;
    }

    private async Task<HashSet<string>> AreasAsync(string keyspace, string prefix) =>
        await cluster.Client.Keyspace(keyspace).WithTimeout(Patience).ScanAsync(prefix)
            .Select(static entry => entry.KeyText().Split('/')[1]).ToHashSetAsync();
}
