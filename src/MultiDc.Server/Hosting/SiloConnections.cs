using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Routing.Bulk;
using MultiDc.Routing.Compact;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Storage;
using Orleans.Configuration;

namespace MultiDc.Server.Hosting;

/// <summary>Everything that MultiDc adds to the connections of a silo, in order from the socket to Orleans.</summary>
internal static class SiloConnections
{
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(250);

    public static void AddTo(IServiceCollection services, SiloSettings settings)
    {
        var options = settings.Options;
        WrapListeners(services);
        services.Configure<SiloConnectionOptions>(connections =>
        {
            connections.ConfigureSiloOutboundConnection(static pipe => pipe.Use(SecurityOf(pipe).OpenToOwnCluster()));
            connections.ConfigureSiloInboundConnection(pipe => Accept(pipe, SiloPort.Silo, options));
            connections.ConfigureGatewayInboundConnection(pipe =>
            {
                pipe.Use(BackPressure.ReleaseAtEnd);
                Accept(pipe, SiloPort.Gateway, options);
                pipe.Use(LetGreetingOut);
                if (settings.IsForDevelopment)
                {
                    DevelopmentGateway.AddTo(pipe, options.Datacenter);
                }
            });
        });

        // PostConfigure lets the application's own middleware run first and refuse the caller, even if it is added after UseMultiDc.
        RenewalConnections.AddServices(services);
        services.AddSingleton<ProbeConnections>();
        services.PostConfigure<SiloConnectionOptions>(static connections =>
        {
            connections.ConfigureSiloInboundConnection(RenewalConnections.Divert);
            connections.ConfigureGatewayInboundConnection(RenewalConnections.Divert);
            connections.ConfigureGatewayInboundConnection(ProbeConnections.Divert);
            connections.ConfigureGatewayInboundConnection(AcceptPacing);
            connections.ConfigureGatewayInboundConnection(AcceptCompaction);
        });

        // The guard and the limits are last, because they accept only Orleans' messages.
        if (options.Access.Mode != AccessMode.Off && !options.Access.UnsafeSenders)
        {
            services.AddSingleton<GatewayGuard>();

            // The Orleans providers replace it with the name and the keyspace in their options.
            services.TryAddSingleton(static provider => new ApplicationAccess(
                provider.GetService<IConfiguration>()?["MultiDc:Application"] is { Length: > 0 } name ? name : "default", "default"));
            services.PostConfigure<SiloConnectionOptions>(
                static connections => connections.ConfigureGatewayInboundConnection(GatewayGuard.AddTo));
        }

        services.AddSingleton<ReceiveMemory>().AddSingleton<GatewayLimits>();
        services.PostConfigure<SiloConnectionOptions>(
            static connections => connections.ConfigureGatewayInboundConnection(GatewayLimits.AddTo));
    }

    /// <summary>Adds a test cluster's middleware. It runs before TLS if it is added before <c>UseMultiDc</c>.</summary>
    public static void AddOutbound(ISiloBuilder builder, Func<ConnectionDelegate, ConnectionDelegate> middleware) =>
        builder.Configure<SiloConnectionOptions>(connections => connections.ConfigureSiloOutboundConnection(pipe => pipe.Use(middleware)));

    private static void AcceptPacing(IConnectionBuilder pipe) =>
        pipe.Use(static next => connection => PacedConnection.AcceptAsync(connection, next, TimeProvider.System));

    private static void AcceptCompaction(IConnectionBuilder pipe) =>
        pipe.Use(static next => connection => CompactConnection.AcceptAsync(connection, next, PublicBodies.Divide));

    private static void WrapListeners(IServiceCollection services)
    {
        // An application may have taken the port since the validation, while the store was being opened.
        SiloListeners.CheckBeforeBinding(services, static (_, endpoint) =>
        {
            SiloValidator.RequireFree(endpoint);
            return Task.CompletedTask;
        });
        SiloListeners.Wrap(services, Limit);
    }

    private static IConnectionListenerFactory Limit(IConnectionListenerFactory sockets, IServiceProvider silo)
    {
        var own = silo.GetRequiredService<IOptions<EndpointOptions>>().Value;
        var paused = BackPressure.AddTo(sockets, own.GatewayListeningEndpoint?.Port ?? own.GatewayPort);
        return ProcessLimits.OpenFiles is { } openFiles ? LimitedPorts.Limit(paused, openFiles, silo) : paused;
    }

    private static void Accept(IConnectionBuilder pipe, SiloPort port, MultiDcOptions options)
    {
        if (options.Tls.IsOn)
        {
            // This also closes silent connections.
            pipe.Use(SecurityOf(pipe).Accept(port));
        }
        else
        {
            LimitedPorts.CloseSilentOnes(pipe);
        }
    }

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
