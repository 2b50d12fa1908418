using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.TestingHost;

namespace MultiDc.TestingHost.Cluster;

/// <summary>
/// One client of MultiDc in each datacenter. The first one is in the host of the cluster's Orleans client. The others use that Orleans
/// client too, because one of their own would cost nearly as much as a silo.
/// </summary>
internal sealed class ClusterClients(MultiDcTestCluster cluster) : IAsyncDisposable
{
    // Orleans creates the configurator from the name of its type.
    private static readonly ConcurrentDictionary<string, ClusterClients> ByOrleansId = new();

    private readonly List<ServiceProvider> further = [];
    private readonly Dictionary<DatacenterId, IMultiDcClient> byDatacenter = [];

    public IReadOnlyDictionary<DatacenterId, IMultiDcClient> ByDatacenter => byDatacenter;

    public async Task StartAsync()
    {
        ByOrleansId[cluster.OrleansId] = this;
        await cluster.TestCluster.InitializeClientAsync();
        var datacenters = cluster.Options.Datacenters;
        byDatacenter[new(datacenters[0])] = cluster.ClientServices.GetRequiredService<IMultiDcClient>();
        foreach (var datacenter in datacenters.Skip(1))
        {
            var builder = new Builder(new ServiceCollection().AddSingleton(cluster.Grains), new ConfigurationManager());
            AddMultiDc(builder, datacenter);
            further.Add(builder.Services.BuildServiceProvider());
            byDatacenter[new(datacenter)] = further[^1].GetRequiredService<IMultiDcClient>();
        }
    }

    public async ValueTask DisposeAsync()
    {
        ByOrleansId.TryRemove(cluster.OrleansId, out _);
        await Task.WhenAll(further.Select(static services => services.DisposeAsync().AsTask()));
        await cluster.TestCluster.StopClusterClientAsync();
    }

    private void AddOrleans(IClientBuilder orleans)
    {
        var gateways = new TestGateways(cluster.Membership);
        var watch = cluster.Connections.Watch(this);
        orleans.Services.AddSingleton<IGatewayListProvider>(gateways);
        orleans.Configure<GatewayOptions>(options => options.GatewayListRefreshPeriod = gateways.MaxStaleness);
        ClientConnections.AddOutbound(orleans, watch);
        AddMultiDc(orleans, cluster.Options.Datacenters[0]);
    }

    private void AddMultiDc(IClientBuilder builder, string datacenter)
    {
        builder.Services.AddLogging(logging => cluster.Log.AddTo(logging, $"client-{datacenter}"));
        builder.UseMultiDc(options =>
        {
            cluster.ConfigureTopology(options, datacenter);
            options.DefaultTimeout = MultiDcTestCluster.Patience;

            // A test may erase every silo, and its clients can reach no other system.
            options.Links.AllowSystemChange = true;
            cluster.Certificates?.ConfigureClient(options);
            cluster.Options.ConfigureClient?.Invoke(options);
        });
        FaultyGrain.AddTo(builder.Services, cluster, new(datacenter));
        cluster.Options.ConfigureClientServices?.Invoke(builder.Services);
    }

    /// <summary>Configures the host of the Orleans client.</summary>
    internal sealed class Configurator : IHostConfigurator, IClientBuilderConfigurator
    {
        public void Configure(IHostBuilder hostBuilder) => hostBuilder.UseEnvironment(Environments.Production);

        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) =>
            ByOrleansId[configuration["Orleans:ClusterId"]!].AddOrleans(clientBuilder);
    }

    private sealed record Builder(IServiceCollection Services, IConfiguration Configuration) : IClientBuilder;
}
