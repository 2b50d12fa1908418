using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Middleware = System.Func<Microsoft.AspNetCore.Connections.ConnectionDelegate, Microsoft.AspNetCore.Connections.ConnectionDelegate>;

namespace MultiDc.OrleansProviders.Ports;

/// <summary>Everything that the providers add to the connections of an application's silo or Orleans client.</summary>
internal sealed class ApplicationConnections
{
    private readonly ConnectionSecurity? security;
    private readonly PeerAdmission? admission;

    private ApplicationConnections(IServiceProvider services)
    {
        // UseMultiDc secures the connections of a silo or client itself, with the certificates of datacenters.
        var place = new ApplicationPlace(services);
        var usesMultiDc = services.HostsMultiDc() || services.GetService<OwnSilos>() is not null;
        if (usesMultiDc || !(place.DoesClustering || place.HasGlobalGrains) || place.FindSecuredLinks() is not { } links)
        {
            return;
        }

        // The application's own TimeProvider may be a fake one that stands still.
        var (time, logger) = (TimeProvider.System, services.GetRequiredService<ILogger<PeerAdmission>>());
        var isSilo = place.IsSilo;
        security = links.Security!;
        admission = new(place.Access, new(links, time, logger), () => isSilo ? security.Files!.Current.Own.Subject : null, time, logger);
    }

    /// <summary>The call can be repeated. What applies is decided at the first connection, when all providers are known.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(ApplicationConnections)))
        {
            return;
        }

        services.AddSingleton(static provider => new ApplicationConnections(provider));
        services.TryAddSingleton(static provider => new HostClients(provider));
        services.Replace(ServiceDescriptor.Singleton(static provider => new ApplicationPlace(provider).Access));
        SiloListeners.CheckBeforeBinding(services, PortConflicts.RequireNoneAsync);

        // PostConfigure puts this behind the application's own middleware, so that it sees whether that has encrypted the connection.
        services.PostConfigure<ClientConnectionOptions>(static connections => connections.ConfigureConnection(Open));
        services.PostConfigure<SiloConnectionOptions>(static connections =>
        {
            connections.ConfigureSiloOutboundConnection(Open);
            connections.ConfigureSiloInboundConnection(static pipe => Accept(pipe, SiloPort.Silo));
            connections.ConfigureGatewayInboundConnection(static pipe => Accept(pipe, SiloPort.Gateway));
        });
    }

    private static void Open(IConnectionBuilder pipe)
    {
        if (Of(pipe) is { security: { } security, admission: { } admission })
        {
            UseUnlessEncrypted(pipe, security.OpenToUser(), admission.Require(SiloPort.Silo));
        }
    }

    private static void Accept(IConnectionBuilder pipe, SiloPort port)
    {
        if (Of(pipe) is { security: { } security, admission: { } admission })
        {
            UseUnlessEncrypted(pipe, security.AcceptUsers(port), admission.Require(port));
        }
    }

    // An application that calls Orleans' UseTls keeps its own setup.
    private static void UseUnlessEncrypted(IConnectionBuilder pipe, Middleware encrypt, Middleware admit) => pipe.Use(next =>
    {
        var secured = encrypt(admit(next));
        return connection => connection.Features.Get<ITlsConnectionFeature>() is null ? secured(connection) : next(connection);
    });

    private static ApplicationConnections Of(IConnectionBuilder pipe) =>
        pipe.ApplicationServices.GetRequiredService<ApplicationConnections>();
}
