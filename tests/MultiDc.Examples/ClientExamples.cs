using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using Orleans.Hosting;

namespace Examples;

internal static class ClientExamples
{
    public static void OrleansClient(WebApplicationBuilder builder)
    {
        #region OrleansClient
        // Reads MultiDc:Datacenter and MultiDc:Datacenters from the configuration.
        builder.UseOrleansClient(client => client.UseLocalhostClustering().UseMultiDc());
        #endregion
    }

    public static void OrleansClientWithOptions(WebApplicationBuilder builder)
    {
        #region OrleansClientWithOptions
        builder.UseOrleansClient(client => client
            .UseLocalhostClustering()
            .UseMultiDc(options =>
            {
                options.Datacenter = "dc1";
                options.Datacenters.Add(new() { Name = "dc1" });   // no gateways: reached through this Orleans client
            }));
        #endregion
    }

    public static void Services(WebApplicationBuilder builder)
    {
        #region Services
        // "ConnectionStrings": { "multidc": "Gateways=dc1=10.0.1.5:30000,dc2=10.0.2.5:30000;Datacenter=dc1" }
        builder.Services.AddMultiDcClient(builder.Configuration);
        #endregion
    }

    public static void KeyedServices(WebApplicationBuilder builder)
    {
        #region KeyedServices
        builder.Services.AddKeyedMultiDcClient("archive", "Gateways=vault=vault.example:30000");
        var archive = builder.Build().Services.GetRequiredKeyedService<IMultiDcClient>("archive");
        #endregion
    }

    public static void Host(WebApplicationBuilder builder)
    {
        #region Host
        // "ConnectionStrings": { "multidc": "Gateways=dc1=10.0.1.5:30000,dc2=10.0.2.5:30000;Datacenter=dc1" }
        builder.AddMultiDcClient();
        var client = builder.Build().Services.GetRequiredService<IMultiDcClient>();
        #endregion
    }

    public static void NamedConnection(WebApplicationBuilder builder)
    {
        #region NamedConnection
        // "ConnectionStrings": { "shop": "Gateways=dc1=10.0.1.5:30000,dc2=10.0.2.5:30000;Datacenter=dc1" }
        builder.AddMultiDcClient("shop");
        #endregion
    }

    public static void KeyedConnection(WebApplicationBuilder builder)
    {
        #region KeyedConnection
        // "ConnectionStrings": { "archive": "Gateways=vault=vault.example:30000" }
        builder.AddKeyedMultiDcClient("archive");
        var archive = builder.Build().Services.GetRequiredKeyedService<IMultiDcClient>("archive");
        #endregion
    }

    public static void HealthCheck(WebApplicationBuilder builder)
    {
        #region HealthCheck
        builder.Services.AddHealthChecks().AddMultiDc(tags: ["ready"]);
        #endregion
    }

    public static void Library(IServiceCollection services)
    {
        #region Library
        services.TryAddMultiDcClient();
        services.AddSingleton(provider => provider.GetMultiDcClient().Keyspace("orders"));
        #endregion
    }
}
