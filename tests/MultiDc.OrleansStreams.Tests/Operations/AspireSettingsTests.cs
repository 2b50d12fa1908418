using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace MultiDc.OrleansStreams.Tests.Operations;

/// <summary>Starts hosts with the settings that Aspire generates for <c>WithStreaming("events", multidc)</c>.</summary>
[Trait("Tier", "cluster")]
public sealed class AspireSettingsTests
{
    [Theory]
    [InlineData("multidc", false, false)]
    [InlineData("multidc", false, true)]
    [InlineData("multidc", true, false)]
    [InlineData("multidc", true, true)]
    [InlineData("store", true, false)]
    public async Task A_client_gets_what_a_silo_publishes(string resource, bool hasGlobalGrains, bool hasDefaultStorage)
    {
        using var store = new InMemoryMultiDc();
        string[] providers = ["Clustering", "Streaming:events"];
        using var silo = CreateBuilder(store, resource, hasDefaultStorage ? [.. providers, "GrainStorage:Default"] : providers)
            .UseOrleans(builder =>
            {
                builder.WithOnlyGrains().ConfigureEndpoints(IPAddress.Loopback, World.FreePort(), World.FreePort())
                    .Configure<SiloMessagingOptions>(static options => options.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero);
                if (hasGlobalGrains)
                {
                    builder.UseMultiDcGlobalGrains();
                }
            }).Build();
        using var client = CreateBuilder(store, resource, providers).UseOrleansClient().Build();
        await silo.StartAsync();
        await client.StartAsync();
        var journal = new Journal();

        await OrderGrains.OrdersOf(client.Services, "ada").SubscribeAsync((item, _) => journal.AddAsync("ada", item));
        await OrderGrains.OrdersOf(silo.Services, "ada").OnNextAsync("tea");
        await TestStreams.WaitForDeliveryAsync(silo.Services);

        Assert.Equal(["tea"], journal["ada"].Distinct());
        Assert.Equal(1, await store.Client.Keyspace("default").CountAsync("shop/streams/events/"));
        await client.StopAsync();
        await silo.StopAsync();
    }

    private static HostApplicationBuilder CreateBuilder(InMemoryMultiDc store, string resource, string[] providers)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(
        [
            "MultiDc:Application=shop", "Orleans:ClusterId=eu", "Orleans:EnableDistributedTracing=true",
            $"ConnectionStrings:{resource}=Gateways=dc1=127.0.0.1:{World.FreePort()};Datacenter=dc1",
            .. providers.SelectMany(one => new[] { $"Orleans:{one}:ProviderType=MultiDc", $"Orleans:{one}:ServiceKey={resource}" }),
        ]);

        // This replaces AddKeyedMultiDcClient.
        store.AddTo(builder.Services, resource);
        return builder;
    }
}
