using System.Net;
using System.Net.Sockets;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Server.Hosting;
using MultiDc.Shop;
using Orleans.Configuration;

// A web app with the stock and carts of a shop. It runs in every datacenter. Each one uses its own datacenter first, and another one if
// that fails.
var builder = WebApplication.CreateBuilder(args);
if (builder.Configuration.GetSection("MultiDc").Exists() || builder.Configuration.GetConnectionString("multidc") is not null)
{
    // Each shop is an Orleans cluster of one silo. Other shops connect only to its relay, so any port will do for the silo.
    var relay = builder.Configuration["Shop:Relay"];
    builder.UseOrleans(silo => silo.UseLocalhostClustering(siloPort: FindFreePort(), gatewayPort: 0)
        .Configure<ClusterOptions>(ids => ids.ClusterId = builder.Configuration["MultiDc:Datacenter"] ?? Environment.MachineName)
        .UseMultiDcGlobalGrains(options => options.RelayEndpoint = relay is null ? null : IPEndPoint.Parse(relay)));
    builder.AddMultiDcClient();
}
else
{
    // For development, the shop's own silo hosts MultiDc.
    builder.UseOrleans(static silo => silo.UseLocalhostClustering().UseMultiDc().UseMultiDcGlobalGrains());
}

builder.Services.AddShop();

var app = builder.Build();
app.MapShop();

// Connect now, so that the first customer does not have to wait for it.
app.Lifetime.ApplicationStarted.Register(() => app.Services.GetRequiredService<IDatacenterLinks>());
app.Run();

static int FindFreePort()
{
    using var listener = new TcpListener(IPAddress.Loopback, 0);
    listener.Start();
    return ((IPEndPoint)listener.LocalEndpoint).Port;
}
