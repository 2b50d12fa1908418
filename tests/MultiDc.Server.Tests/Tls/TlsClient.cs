using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Tls;

/// <summary>A client application outside the cluster, as a web app is.</summary>
internal sealed class TlsClient : IAsyncDisposable
{
    private readonly ServiceProvider services;

    /// <param name="cluster">Where it connects to.</param>
    /// <param name="configure">Sets its certificates.</param>
    /// <param name="datacenters">The datacenters. Null: the first one.</param>
    /// <param name="portOf">The port of a silo. Null: its gateway.</param>
    public TlsClient(
        MultiDcTestCluster cluster, Action<TlsSettings> configure, IReadOnlyList<string>? datacenters = null,
        Func<TestSilo, int>? portOf = null)
    {
        datacenters ??= [cluster.Options.Datacenters[0]];
        services = new ServiceCollection().AddLogging(logging => cluster.Log.AddTo(logging, "tls-client"))
            .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
            {
                options.DefaultTimeout = MultiDcTestCluster.Patience;
                options.Datacenter = datacenters[0];
                configure(options.Tls);
                foreach (var datacenter in datacenters)
                {
                    var silos = cluster.Silos.Where(silo => silo.Datacenter.Value == datacenter).DefaultIfEmpty(cluster.Silos[0]);
                    options.Datacenters.Add(new()
                    {
                        Name = datacenter,
                        Gateways = [.. silos.Select(silo => $"127.0.0.1:{portOf?.Invoke(silo) ?? silo.GatewayPort}")],
                        OrleansClusterId = cluster.OrleansId,
                        OrleansServiceId = cluster.OrleansId,
                    });
                }
            }).BuildServiceProvider();
    }

    public IServiceProvider Services => services;

    public IMultiDcClient Client => services.GetRequiredService<IMultiDcClient>();

    public IDatacenterLink Link
    {
        get
        {
            var links = services.GetRequiredService<IDatacenterLinks>();
            Assert.True(links.TryGetLink(links.Local, out var link));
            return link;
        }
    }

    public ValueTask DisposeAsync() => services.DisposeAsync();
}
