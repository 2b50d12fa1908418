using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Testing.Cluster;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>The check that a load balancer probes, in real silos and clients.</summary>
[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster")]
public sealed class HealthTests(SharedSystem system)
{
    private const string Check = "multidc-grains";

    private static readonly string[] Settings = ["MultiDc:Orleans:CreateKeyspaces=true", "MultiDc:Orleans:StartupTimeout=5m"];

    [Fact]
    public async Task A_client_is_as_healthy_as_its_own_cluster_although_filters_refuse_all_calls()
    {
        using var other = Hosts.Silo("probed", system.Cluster.SettingsFor("dc1"), [.. Settings, "MultiDc:Orleans:LeaseTime=1m"]);
        var builder = Hosts.Begin(system.Cluster.SettingsFor("dc2"), [.. Settings, "MultiDc:Orleans:LeaseTime=1m"]);
        builder.UseOrleans(static silo => silo.UseMultiDcApplication("probed").AddIncomingGrainCallFilter(RefuseAsync));
        using var own = builder.Build();
        await Task.WhenAll(other.StartAsync(), own.StartAsync());
        var web = Hosts.Begin(system.Cluster.SettingsFor("dc2"), Settings);
        web.UseOrleansClient(static client => client.UseMultiDcApplication("probed").AddOutgoingGrainCallFilter(RefuseAsync));
        using var client = web.Build();
        await client.StartAsync();
        await UntilAsync(HealthStatus.Healthy, other, own, client);

        var orders = new ApplicationOrders(system.Cluster.Client.Keyspace("probed").WithTimeout(TimeSpan.FromMinutes(1)), "probed");
        await orders.DrainAsync("probed-dc2", CancellationToken.None);
        await UntilAsync(HealthStatus.Degraded, own, client);
        await UntilAsync(HealthStatus.Healthy, other);
        await orders.OpenAsync("probed-dc2", CancellationToken.None);
        await UntilAsync(HealthStatus.Healthy, own, client);

        await own.StopAsync();
        Assert.Equal(HealthStatus.Unhealthy, (await CheckAsync(client)).Status);
        await UntilAsync(HealthStatus.Healthy, other);
        await client.StopAsync();
        await other.StopAsync();

        // Orleans' own calls pass, because the hosts need them to start.
        static Task RefuseAsync(IGrainCallContext call) =>
            call.TargetId.IsSystemTarget() || call.TargetId.IsClient() ? call.Invoke() : throw new UnauthorizedAccessException("no user");
    }

    [Fact]
    [Trait("Group", "outages")]
    public async Task A_silo_passes_while_it_loses_one_datacenter_and_fails_without_a_majority()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        using var silo = Hosts.Silo("probed", cluster.SettingsFor("dc1"), [.. Settings, "MultiDc:Orleans:LeaseTime=20s"]);
        await silo.StartAsync();
        await UntilAsync(HealthStatus.Healthy, silo);

        var killed = cluster.KillAsync("dc2");
        var written = killed.ContinueWith(_ => silo.Cart().AddAsync("tea"), TaskScheduler.Default).Unwrap();
        while (!written.IsCompleted)
        {
            Assert.Equal(HealthStatus.Healthy, (await CheckAsync(silo)).Status);
            await Task.WhenAny(written, Task.Delay(20));
        }

        await Task.WhenAll(killed, written);
        await cluster.Silos.Single(static one => one.Datacenter.Value == "dc3").CrashAsync();
        await UntilAsync(HealthStatus.Unhealthy, silo);
        Assert.Contains("no lease", (await CheckAsync(silo)).Description);

        await Task.WhenAll(cluster.RestartAsync("dc2"), cluster.RestartAsync("dc3"));
        await UntilAsync(HealthStatus.Healthy, silo);
        await silo.StopAsync();
    }

    private static async Task<HealthReportEntry> CheckAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(static one => one.Name == Check)).Entries[Check];

    private static Task UntilAsync(HealthStatus expected, params IHost[] hosts) => Task.WhenAll(hosts.Select(host => Poll.UntilAsync(
        $"the check is {expected}", () => CheckAsync(host), seen => seen.Status == expected,
        static seen => $"{seen.Status}: {seen.Description}", TimeSpan.FromMinutes(2))));
}
