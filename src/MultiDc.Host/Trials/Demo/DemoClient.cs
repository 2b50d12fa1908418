using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Identity;
using MultiDc.Grains;
using Orleans.Configuration;

namespace MultiDc.Trials.Demo;

/// <summary>Stands for a web app in one datacenter: an Orleans client of that datacenter, with MultiDc added.</summary>
internal sealed class DemoClient : IAsyncDisposable
{
    private readonly IHost host;

    private DemoClient(string datacenter, IHost host)
    {
        Datacenter = datacenter;
        this.host = host;
        Client = host.Services.GetRequiredService<IMultiDcClient>();
    }

    public string Datacenter { get; }

    public IMultiDcClient Client { get; }

    /// <summary>Gives a user a right.</summary>
    /// <returns>True if he has it.</returns>
    public async Task<bool> GrantAsync(AccessRole role)
    {
        var links = host.Services.GetRequiredService<ClientLinks>().Links;
        return links.TryGetLink(links.Local, out var link) && link.TryGetGrain<IAccessGrain>(Datacenter, out var silo)
            && (await silo.GrantAsync(role)).Failure is null;
    }

    /// <summary>Connects, and waits for the datacenter's gateway without a time limit.</summary>
    public static async Task<DemoClient> ConnectAsync(
        string datacenter, DemoCluster cluster, string user, CancellationToken cancellationToken)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans =>
        {
            orleans.UseStaticClustering(IPEndPoint.Parse(cluster.Gateways[datacenter]));
            orleans.Configure<ClusterOptions>(names => (names.ClusterId, names.ServiceId) = (datacenter, DemoCluster.ClusterId));
            orleans.Configure<GatewayOptions>(static gateway => gateway.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
            orleans.Configure<ConnectionOptions>(static connection => connection.ConnectionRetryDelay = TimeSpan.FromMilliseconds(300));
            orleans.UseConnectionRetryFilter(static async (_, cancellationToken) =>
            {
                await Task.Delay(TimeSpan.FromMilliseconds(200), cancellationToken);
                return true;
            });
            orleans.UseMultiDc(options =>
            {
                options.ClusterId = DemoCluster.ClusterId;
                options.Datacenter = datacenter;
                cluster.ConfigureClient(options.Tls, user);
                foreach (var (name, gateway) in cluster.Gateways)
                {
                    options.Datacenters.Add(new() { Name = name, Gateways = { gateway } });
                }
            });
        });
        var host = builder.Build();
        await host.StartAsync(cancellationToken);
        return new(datacenter, host);
    }

    public async ValueTask DisposeAsync()
    {
        using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            await host.StopAsync(soon.Token);
        }
        catch (OperationCanceledException)
        {
            // The datacenter is already gone, so the connection cannot be closed gracefully.
        }

        if (host is IAsyncDisposable disposable)
        {
            await disposable.DisposeAsync();
        }
    }
}
