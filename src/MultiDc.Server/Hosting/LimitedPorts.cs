using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Tls;
using MultiDc.Server.Basics;
using MultiDc.Storage;
using Orleans.Configuration;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Limits the connections to the ports of a silo. Each takes an open file, and a store that cannot open a file fails. The limit is in the
/// listener, so a burst cannot pass it either: the next connection is accepted only when a refused one is closed.
/// </summary>
internal static partial class LimitedPorts
{
    // The assemblies of .NET, the logs of the store, connections to others, and the web port's 256 connections.
    private const int ReservedFiles = 720;
    private const int LeastConnections = 16;

    /// <summary>Limits the silo port or the gateway port.</summary>
    public static IConnectionListenerFactory Limit(IConnectionListenerFactory sockets, int openFiles, IServiceProvider silo) =>
        new Factory(sockets, openFiles, silo);

    /// <summary>Limits the port of an HTTP API beside a silo. The silo must have an <see cref="ApiPort"/> among its services.</summary>
    public static IConnectionListenerFactory LimitApi(IConnectionListenerFactory sockets, IServiceProvider silo) =>
        ProcessLimits.OpenFiles is { } openFiles ? new Factory(sockets, openFiles, silo, isOfApi: true) : sockets;

    /// <summary>
    /// How many connections a port takes. Each has its own, so that clients cannot lock out the silos of this Orleans cluster. Those of
    /// other clusters share the gateway with clients.
    /// </summary>
    public static int MaxConnectionsOf(SiloPort port, int openFiles, bool hasApi)
    {
        var left = SpareFilesOf(openFiles) - (hasApi ? MaxApiConnectionsOf(openFiles) : 0);
        return Math.Max(LeastConnections, port == SiloPort.Silo ? left / 8 : left - (left / 8));
    }

    /// <summary>How many connections an <see cref="ApiPort"/> takes. It gets most, because each request that waits holds one.</summary>
    public static int MaxApiConnectionsOf(int openFiles) => Math.Max(LeastConnections, SpareFilesOf(openFiles) / 3 * 2);

    // Orleans would keep them for ever, and they would take the places of others.
    public static void CloseSilentOnes(IConnectionBuilder pipe)
    {
        var time = pipe.ApplicationServices.GetRequiredService<TimeProvider>();
        pipe.Use(next => async connection =>
        {
            if (await FirstBytes.HaveComeAsync(connection.Transport.Input, time))
            {
                await next(connection);
            }
        });
    }

    private static int SpareFilesOf(int openFiles) => openFiles - ReservedFiles - ProcessLimits.TableFilesOf(openFiles);

    [LoggerMessage(1301, LogLevel.Warning, "Port {Port} refuses connections: it has {MaxConnections}, and the store needs the rest of the"
        + " process's {OpenFiles} open files. Raise that limit (ulimit -n, LimitNOFILE)")]
    private static partial void LogRefused(ILogger logger, EndPoint port, int maxConnections, int openFiles);

    private sealed class Factory(IConnectionListenerFactory inner, int openFiles, IServiceProvider services, bool isOfApi = false)
        : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            var own = services.GetRequiredService<IOptions<EndpointOptions>>().Value;
            var isOfSilos = (endpoint as IPEndPoint)?.Port == (own.SiloListeningEndpoint?.Port ?? own.SiloPort);
            var maxConnections = isOfApi ? MaxApiConnectionsOf(openFiles)
                : MaxConnectionsOf(isOfSilos ? SiloPort.Silo : SiloPort.Gateway, openFiles, services.GetService<ApiPort>() is not null);
            return new Listener(
                await inner.BindAsync(endpoint, cancellationToken), maxConnections, openFiles,
                services.GetRequiredService<ReplicaMetrics>(), services.GetRequiredService<TimeProvider>(),
                services.GetRequiredService<ILogger<Listener>>());
        }
    }

    private sealed class Listener(
        IConnectionListener inner, int maxConnections, int openFiles, ReplicaMetrics metrics, TimeProvider time, ILogger logger)
        : IConnectionListener
    {
        private static readonly TimeSpan LogPeriod = TimeSpan.FromMinutes(1);

        private int open;
        private long? loggedAt;

        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken) is { } connection)
            {
                if (Volatile.Read(ref open) < maxConnections)
                {
                    Interlocked.Increment(ref open);
                    connection.ConnectionClosed.Register(() => Interlocked.Decrement(ref open));
                    return connection;
                }

                metrics.ConnectionsRefused.Add(1);
                if (loggedAt is not { } at || time.GetElapsedTime(at) >= LogPeriod)
                {
                    loggedAt = time.GetTimestamp();
                    LogRefused(logger, EndPoint, maxConnections, openFiles);
                }

                connection.Abort();
                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}

/// <summary>As a service of a silo, it says that the process also serves an HTTP API, which needs a share of its open files.</summary>
internal sealed class ApiPort;
