using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.OrleansInternals;
using Orleans.Configuration;
using Orleans.GrainReferences;
using Orleans.Messaging;

namespace MultiDc.Routing.Links;

/// <summary>
/// Creates the host of an embedded Orleans client. It needs one of its own, because a host can contain only one client or silo.
/// </summary>
internal static class GatewayHost
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a failed attempt to connect.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(300);

    /// <summary>An attempt that has not failed after this time has connected.</summary>
    public static readonly TimeSpan LongestAttempt = ConnectTimeout + TimeSpan.FromSeconds(1);

    /// <param name="datacenter">Whose gateway it is.</param>
    /// <param name="serviceId">The Orleans service, unless the datacenter names another.</param>
    /// <param name="address">The gateway.</param>
    /// <param name="loggers">What the client logs.</param>
    /// <param name="track">Sees every connection.</param>
    /// <param name="secure">Encrypts every connection if TLS is on, and then paces or compacts it.</param>
    /// <param name="retry">Called after a failed start. Returns whether to try again.</param>
    /// <param name="isForBulkCalls">True if a single call may need a long time on a narrow network.</param>
    public static IHost Build(
        DatacenterOptions datacenter,
        string serviceId,
        TranslatedGateway address,
        ILoggerFactory loggers,
        Func<ConnectionDelegate, ConnectionDelegate> track,
        Func<ConnectionDelegate, ConnectionDelegate> secure,
        Func<Exception, CancellationToken, Task<bool>> retry,
        bool isForBulkCalls)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = $"link to {datacenter.Name}" });
        builder.Services.AddSingleton(loggers);
        builder.Services.AddSingleton<IHostLifetime, OwnersLifetime>();
        builder.Services.AddSingleton<IGatewayListProvider>(address);
        builder.Services.AddSingleton<GatewayGreeting>();

        // Orleans asks the providers in the order of their registration.
        builder.Services.AddSingleton<IGrainReferenceActivatorProvider, GreetedTargets>();
        builder.UseOrleansClient(orleans =>
        {
            orleans.Configure<ClusterOptions>(cluster =>
            {
                cluster.ClusterId = datacenter.OrleansClusterId ?? datacenter.Name;
                cluster.ServiceId = datacenter.OrleansServiceId ?? serviceId;
            });
            orleans.Configure<GatewayOptions>(gateway => gateway.GatewayListRefreshPeriod = address.MaxStaleness);
            orleans.Configure<ConnectionOptions>(static connection =>
            {
                connection.OpenConnectionTimeout = ConnectTimeout;
                connection.ConnectionRetryDelay = RetryDelay;
            });

            // Callers set much shorter time limits. This one only frees what they have left behind.
            orleans.Configure<ClientMessagingOptions>(static messaging => messaging.ResponseTimeout = TimeSpan.FromSeconds(10));
            if (isForBulkCalls)
            {
                orleans.Configure<ClientMessagingOptions>(static messaging => messaging.ResponseTimeout += TimeSpan.FromMinutes(1));
            }

            ClientConnections.AddToLink(orleans, track, secure);
            orleans.UseConnectionRetryFilter(retry);
        });
        ClientConnections.WrapFactory(builder.Services, address.Redirect);
        return builder.Build();
    }

    /// <summary>Lets only the owner stop the host. Signals to the process are handled by the application.</summary>
    private sealed class OwnersLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
