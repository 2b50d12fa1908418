using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.Consul;
using MultiDc.Host.Web;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Host.Consul;

/// <summary>
/// Consul's API of <c>multidc run</c>. It is an application of its own beside the silo. It has a port of its own, because each blocking
/// query holds a connection, and the web port takes only a few.
/// </summary>
internal static class ConsulFace
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestKeyspaceWait = TimeSpan.FromSeconds(15);

    // Blocking queries end at once, and other requests within their 3 s. Only a client that sends or reads slowly takes longer.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Serves from when the silo knows a ring until it is told to stop. The caller stops the silo afterwards.</summary>
    /// <exception cref="CommandException">The port cannot be opened.</exception>
    public static async Task RunAsync(
        ConsulSettings settings, IServiceProvider silo, IPAddress siloAddress, TextWriter output, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken, silo.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        var view = silo.GetRequiredService<RingView>();
        while (view.Ring.Version == default && !stop.IsCancellationRequested)
        {
            await Task.Delay(Period, CancellationToken.None).ConfigureAwait(false);
        }

        if (stop.IsCancellationRequested)
        {
            return;
        }

        var application = Build(settings, silo, siloAddress);
        await using var disposing = application.ConfigureAwait(false);
        try
        {
            await WebFace.ListenAsync(
                application, $"Consul's API cannot listen on {settings.Endpoint} ({ConsulSettings.AddressName}, --consul)", stop.Token)
                .ConfigureAwait(false);
            await UntilServedAsync(silo.GetRequiredService<IMultiDcClient>(), settings.Options.Keyspace, stop.Token).ConfigureAwait(false);
            await output.WriteLineAsync($"Consul's API is at {application.Urls.First()}").ConfigureAwait(false);
            await output.FlushAsync(stop.Token).ConfigureAwait(false);
            await Task.Delay(Timeout.Infinite, stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await application.StopAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static WebApplication Build(ConsulSettings settings, IServiceProvider silo, IPAddress siloAddress)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRoutingCore()
            .AddSingleton<ILoggerFactory>(_ => new ConsulLoggers(silo.GetRequiredService<ILoggerFactory>()))
            .AddSingleton(silo.GetRequiredService<IMultiDcClient>())
            .AddSingleton(silo.GetRequiredService<TimeProvider>())
            .AddSingleton(silo.GetRequiredService<IMeterFactory>())
            .Configure<HostOptions>(static host => host.ShutdownTimeout = StopTimeout);

        // Clients on this machine expect plain HTTP.
        var isPlain = IPAddress.IsLoopback(settings.Endpoint.Address) && !settings.Certificate.IsSet;
        var files = isPlain ? null : silo.GetRequiredService<ConnectionSecurity>().Files;
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(settings.Endpoint, listen => WebTls.AddTo(listen, files, settings.Certificate, silo));
        });

        // After a restart, thousands of clients connect at once.
        builder.WebHost.UseSockets(static sockets => sockets.Backlog = 4096);
        WebPort.LimitBuffers(builder.WebHost);
        builder.Services.Replace(ServiceDescriptor.Singleton(provider => LimitedPorts.LimitApi(
            ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider), silo)));
        var application = builder.Build();
        application.MapMultiDcConsul(options =>
        {
            options.Keyspace = settings.Options.Keyspace;
            (options.HostAddress, options.IdsSpanDatacenter) = ($"{siloAddress}", settings.Options.IdsSpanDatacenter);
            foreach (var network in settings.Options.CheckNetworks)
            {
                options.CheckNetworks.Add(network);
            }
        });
        return application;
    }

    // Scripts send their first request when the silo says that the API is there. A new keyspace has no leader at first.
    private static async Task UntilServedAsync(IMultiDcClient client, string keyspace, CancellationToken stop)
    {
        var (key, begunAt) = ("version"u8.ToArray(), Stopwatch.GetTimestamp());
        while (await client.GetAsync(keyspace, key, ReadLevel.Linearizable, TimeSpan.FromSeconds(1), stop).ConfigureAwait(false)
            is not ReadServed && Stopwatch.GetElapsedTime(begunAt) < LongestKeyspaceWait)
        {
            await Task.Delay(Period, stop).ConfigureAwait(false);
        }

        stop.ThrowIfCancellationRequested();
    }
}
