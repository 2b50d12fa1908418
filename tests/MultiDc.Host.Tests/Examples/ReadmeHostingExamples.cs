using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Server.Hosting;
using Orleans.Configuration;
using Orleans.Hosting;

namespace MultiDc.Host.Tests.Examples;

/// <summary>What README.md and docs show of an application's start, word for word: each region is one of its blocks.</summary>
internal static class ReadmeHostingExamples
{
    public static void AddSilo(IHostApplicationBuilder builder, string secret)
    {
        #region silo
        builder.UseOrleans(silo => silo
            .UseRedisClustering("redis:6379")   // or whatever that cluster uses
            .UseMultiDc(options =>
            {
                options.ClusterId = "shop";
                options.SiloKey = secret;       // the same on all silos (openssl rand -hex 32); or set the variable MultiDc__SiloKey
                options.Datacenter = "east";
                options.DataFolder = "/var/lib/shop/multidc";
                options.Tls.CaFile = "certs/ca.pem";
                options.Tls.CertificateFile = "certs/east.pem";
                options.Datacenters.Add(new() { Name = "east", Gateways = { "10.1.0.5:30000" } });
                options.Datacenters.Add(new() { Name = "west", Gateways = { "10.2.0.5:30000" } });
                options.Datacenters.Add(new() { Name = "north", Gateways = { "10.3.0.5:30000" } });
            }));
        #endregion
    }

    public static void AddOrleansClient(IHostApplicationBuilder builder)
    {
        #region Orleans client with TLS
        builder.UseOrleansClient(client => client
            .UseStaticClustering(new IPEndPoint(IPAddress.Parse("10.1.0.5"), 30000))   // or whatever the cluster uses
            .Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = ("east", "shop"))
            .UseMultiDc(options =>
            {
                options.Datacenter = "east";
                options.Datacenters.Add(new() { Name = "east" });
                options.Tls.CaFile = "certs/ca.pem";
                options.Tls.CertificateFile = "certs/shop.pem";
            }));
        #endregion
    }

    public static void AddHealthChecks(IHostApplicationBuilder builder)
    {
        #region health checks
        builder.Services.AddHealthChecks().AddMultiDc();   // in a web app, and in a silo
        #endregion
    }

    public static (IHost App, IMultiDcClient Client) BuildApp(HostApplicationBuilder builder)
    {
        #region web app
        builder.Services.AddMultiDcClient(builder.Configuration);   // section MultiDc: the silos' Datacenters, and this app's Datacenter
        var app = builder.Build();

        var carts = app.Services.GetRequiredService<IMultiDcClient>();
        #endregion
        return (app, carts);
    }
}
