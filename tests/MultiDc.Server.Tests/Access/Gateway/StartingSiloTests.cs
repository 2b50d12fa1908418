using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Hosting;
using MultiDc.Server.Access;
using MultiDc.Server.Access.Gateway;

namespace MultiDc.Server.Tests.Access.Gateway;

/// <summary>A silo that hosts an application, and whose gateway has only the permissions from before a restart.</summary>
[Trait("Tier", "cluster")]
public sealed class StartingSiloTests
{
    private const string Late = "late";

    [Fact]
    public async Task It_admits_no_revoked_user_and_accuses_no_new_one()
    {
        // The guard gets a keeper of its own, which starts when the test says so.
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1"],
            ShardCount = 1,
            UseTls = true,
            ConfigureSilo = static silo => silo.Services.AddKeyedSingleton<AccessKeeper>(Late).AddSingleton(static services =>
                ActivatorUtilities.CreateInstance<GatewayGuard>(services, services.GetRequiredKeyedService<AccessKeeper>(Late))),
        });
        var silo = cluster.Silos[0].Services;
        var keeper = silo.GetRequiredKeyedService<AccessKeeper>(Late);
        using var former = await ConnectAsync(cluster, "former");
        await cluster.WaitAsync(
            "the silo has stored the role", () => silo.GetRequiredService<StoredAccess>().GetAsync().AsTask(),
            static stored => stored?.Roles.Any(static role => role.User == "former") == true, static stored => $"{stored}");
        await keeper.StartingAsync(default);
        var (revoked, _) = await silo.GetRequiredService<AccessKeeper>().ChangeAsync(
            static record => AccessRecord.Empty.WithVersion(record.Version + 1));
        Assert.IsAssignableFrom<Applied>(revoked);
        using var newcomer = await ConnectAsync(cluster, "newcomer");

        var refused = WeighAsync(former);
        await cluster.WaitAsync(
            "the call ends", () => Task.FromResult(refused.IsCompletedSuccessfully || Says("user 'former' is closed")),
            static hasEnded => hasEnded, static _ => "it waits");
        Assert.False(refused.IsCompletedSuccessfully, "violation: a revoked user has called a grain");

        // The pause lets the call arrive first. The result must be the same if it does not.
        var waiting = WeighAsync(newcomer);
        await Task.Delay(TimeSpan.FromMilliseconds(300));
        await keeper.StartAsync(default);

        Assert.Equal(1, await waiting);
        Assert.False(Says("who is no client"));
        await keeper.StopAsync(default);
        await Task.WhenAll(former.StopAsync(), newcomer.StopAsync());

        bool Says(string text) => cluster.Log.Lines.Any(line => line.Contains(text, StringComparison.Ordinal));
    }

    private static Task<int> WeighAsync(IHost client)
    {
        var call = client.Services.GetRequiredService<IGrainFactory>().GetGrain<IScaleGrain>(0).WeighAsync([1]);
        call.Ignore();
        return call;
    }

    private static async Task<IHost> ConnectAsync(MultiDcTestCluster cluster, string user)
    {
        var settings = cluster.SettingsFor("dc1", await cluster.AddUserAsync(user, "default", "default/clients/"));
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddConfiguration(settings)
            .AddInMemoryCollection([new("Orleans:ClusterId", settings["MultiDc:Datacenters:0:OrleansClusterId"])]);
        var gateway = IPEndPoint.Parse(settings["MultiDc:Datacenters:0:Gateways:0"]!);
        builder.UseOrleansClient(client => client.UseStaticClustering(gateway).UseMultiDc());
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
