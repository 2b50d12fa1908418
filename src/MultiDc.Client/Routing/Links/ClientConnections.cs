using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Routing.OrleansInternals;
using MultiDc.Routing.Tls;
using Orleans.Configuration;

namespace MultiDc.Routing.Links;

/// <summary>Everything that MultiDc adds to the connections of an Orleans client. The first middleware is nearest to the socket.</summary>
internal static class ClientConnections
{
    /// <summary>Configures the application's own Orleans client.</summary>
    public static void AddToApplication(IClientBuilder builder, Func<ConnectionDelegate, ConnectionDelegate> track) =>
        Configure(builder, pipe =>
        {
            pipe.Use(pipe.ApplicationServices.GetRequiredService<ConnectionSecurity>().OpenToOwnCluster());
            pipe.Use(track);
        });

    /// <summary>Configures an embedded client, which connects to one gateway of a datacenter.</summary>
    public static void AddToLink(
        IClientBuilder builder, Func<ConnectionDelegate, ConnectionDelegate> track, Func<ConnectionDelegate, ConnectionDelegate> secure) =>
        Configure(builder, pipe =>
        {
            pipe.Use(track);
            pipe.Use(secure);
            pipe.Use(pipe.ApplicationServices.GetRequiredService<GatewayGreeting>().Watch);
        });

    /// <summary>Adds a test cluster's middleware. It runs before TLS if it is added before <c>UseMultiDc</c>.</summary>
    public static void AddOutbound(IClientBuilder builder, Func<ConnectionDelegate, ConnectionDelegate> middleware) =>
        Configure(builder, pipe => pipe.Use(middleware));

    /// <summary>Wraps the factory that opens the client's sockets.</summary>
    public static void WrapFactory(IServiceCollection services, Func<IConnectionFactory, IConnectionFactory> wrap)
    {
        // The service key is internal to Orleans.
        var network = services.Single(static service => service.IsKeyedService && service.ServiceType == typeof(IConnectionFactory));
        services.Remove(network);
        services.AddKeyedSingleton<IConnectionFactory>(
            network.ServiceKey, (provider, key) => wrap((IConnectionFactory)network.KeyedImplementationFactory!(provider, key)));
    }

    private static void Configure(IClientBuilder builder, Action<IConnectionBuilder> configure) =>
        builder.Configure<ClientConnectionOptions>(connections => connections.ConfigureConnection(configure));
}
