using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Backup;
using MultiDc.Backup.S3;
using MultiDc.Server.Hosting;
using MultiDc.Web;
using Orleans.Hosting;

namespace Examples;

internal static class SiloExamples
{
    public static void Development(WebApplicationBuilder builder)
    {
        #region Development
        builder.UseOrleans(silo => silo.UseLocalhostClustering().UseMultiDc());
        #endregion
    }

    public static void ThreeDatacenters(WebApplicationBuilder builder)
    {
        #region ThreeDatacenters
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering()   // in production, the clustering provider of this datacenter
            .UseMultiDc(options =>
            {
                // Set SiloKey with the environment variable MultiDc__SiloKey.
                options.ClusterId = "shop";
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

    public static void Readiness(WebApplicationBuilder builder)
    {
        #region Readiness
        builder.Services.AddHealthChecks().AddMultiDcSilo(tags: ["ready"]);
        #endregion
    }

    public static void Backups(WebApplicationBuilder builder)
    {
        #region Backups
        builder.Services.AddMultiDcBackups(new S3Backups());
        #endregion
    }

    public static void Health(WebApplication app)
    {
        #region Health
        app.MapMultiDcHealth();   // /health/live and /health/ready
        #endregion
    }

    public static void Metrics(WebApplication app)
    {
        #region Metrics
        app.MapMultiDcMetrics().RequireAuthorization("monitoring");
        #endregion
    }

    public static void Console(WebApplication app)
    {
        #region Console
        app.MapMultiDcConsole().RequireAuthorization("operators");
        #endregion
    }

    public static void ConsoleWithData(WebApplication app)
    {
        #region ConsoleWithData
        app.MapMultiDcConsole().ShowMultiDcData().RequireAuthorization("operators");
        #endregion
    }
}
