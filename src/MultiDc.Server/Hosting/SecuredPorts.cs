using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Routing.Tls;
using Orleans.Configuration;

namespace MultiDc.Server.Hosting;

/// <summary>Secures the ports of a silo, and its connections to other silos of its Orleans cluster.</summary>
internal static class SecuredPorts
{
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(250);

    public static void AddTo(ISiloBuilder builder, MultiDcOptions options) => builder.Configure<SiloConnectionOptions>(connections =>
    {
        connections.ConfigureSiloOutboundConnection(static pipe => pipe.Use(SecurityOf(pipe).OpenToOwnCluster()));

        if (options.Tls.IsOn)
        {
            connections.ConfigureSiloInboundConnection(static pipe => pipe.Use(SecurityOf(pipe).Accept(SiloPort.Silo)));
            connections.ConfigureGatewayInboundConnection(static pipe => pipe.Use(SecurityOf(pipe).Accept(SiloPort.Gateway)));
        }

        connections.ConfigureGatewayInboundConnection(static pipe => pipe.Use(LetGreetingOut));
    });

    // Orleans greets a client that names another cluster, and hangs up before the greeting is sent. It has the name that the client needs.
    private static ConnectionDelegate LetGreetingOut(ConnectionDelegate next) => async connection =>
    {
        try
        {
            await next(connection);
        }
        catch (InvalidOperationException)
        {
            await Task.Delay(Linger, TimeProvider.System);
            throw;
        }
    };

    private static ConnectionSecurity SecurityOf(IConnectionBuilder pipe) =>
        pipe.ApplicationServices.GetRequiredService<ConnectionSecurity>();
}
