using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace MultiDc.Host.Web;

/// <summary>
/// Bounds the connections of the web face, see <see cref="WebConnections"/>. It counts them as they are accepted. Kestrel's own limit
/// counts later, when a burst has already taken the open files that the store needs.
/// </summary>
internal sealed partial class WebPort(IConnectionListenerFactory sockets, TimeProvider time, ILogger<WebPort> logger)
    : IConnectionListenerFactory
{
    /// <summary>The greatest number of connections, with the newcomer for which another one gives way.</summary>
    public const int MaxConnections = 256;

    private const int MaxBufferedBytes = 64 * 1024;

    private static readonly TimeSpan LogAgain = TimeSpan.FromMinutes(10);

    private readonly WebConnections connections = new(MaxConnections - 1);
    private long? loggedAt;

    /// <summary>Takes the place of Kestrel's sockets. Call this after Kestrel was added.</summary>
    public static void AddTo(IServiceCollection services, TimeProvider time) =>
        services.Replace(ServiceDescriptor.Singleton<IConnectionListenerFactory>(provider => new WebPort(
            ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider), time, provider.GetRequiredService<ILogger<WebPort>>())));

    /// <summary>Bounds what a connection to an HTTP port can make the silo buffer. Kestrel's defaults allow 1 MiB for each.</summary>
    public static void LimitBuffers(IWebHostBuilder host) => host
        .UseSockets(static sockets => sockets.MaxReadBufferSize = MaxBufferedBytes)
        .ConfigureKestrel(static kestrel =>
        {
            kestrel.Limits.Http2.InitialConnectionWindowSize = 2 * MaxBufferedBytes;
            kestrel.Limits.Http2.InitialStreamWindowSize = MaxBufferedBytes;
        });

    /// <summary>A middleware that notes which connections are in use.</summary>
    public static async Task ServeAsync(HttpContext context, RequestDelegate next)
    {
        var place = context.Features.Get<WebConnections.Place>();
        place?.CountRequest(1);
        try
        {
            await next(context).ConfigureAwait(false);
        }
        finally
        {
            place?.CountRequest(-1);
        }
    }

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(this, await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false));

    // Only the one loop that accepts connections calls this.
    private void Admit(ConnectionContext connection)
    {
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        var place = connections.Add(address, () =>
        {
            connection.Abort(new("the web port is full"));
            if (loggedAt is not { } at || time.GetElapsedTime(at) >= LogAgain)
            {
                loggedAt = time.GetTimestamp();
                LogFull(logger, MaxConnections, address);
            }
        });
        connection.Features.Set(place);
        connection.ConnectionClosed.Register(place.Dispose);
    }

    [LoggerMessage(
        1321, LogLevel.Warning,
        "The web port has {Most} connections. Most are from {Address}, and these are closed to make room. "
        + "The same is logged again after 10 minutes")]
    private static partial void LogFull(ILogger logger, int most, IPAddress address);

    private sealed class Listener(WebPort port, IConnectionListener sockets) : IConnectionListener
    {
        public EndPoint EndPoint => sockets.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var connection = await sockets.AcceptAsync(cancellationToken).ConfigureAwait(false);
            if (connection is not null)
            {
                port.Admit(connection);
            }

            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => sockets.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => sockets.DisposeAsync();
    }
}
