using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Consul;
using MultiDc.TestingHost;

namespace MultiDc.ConsulClients.Tests.Patroni;

/// <summary>Consul's API in one datacenter of a test cluster.</summary>
internal sealed class Gateway(WebApplication app) : IAsyncDisposable
{
    private bool isDisposed;

    public int Port { get; } = new Uri(app.Urls.Single()).Port;

    public static async Task<Gateway> StartAsync(MultiDcTestCluster cluster, string datacenter)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting().AddSingleton(cluster.ClientIn(datacenter))
            .Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(1));
        cluster.Log.AddTo(builder.Logging, $"{datacenter}/consul");
        var app = builder.Build();
        app.MapMultiDcConsul(static options => options.CheckNetworks.Add("127.0.0.0/8"));
        await app.StartAsync();
        return new(app);
    }

    public async ValueTask DisposeAsync()
    {
        if (!isDisposed)
        {
            isDisposed = true;
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }
}
