using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Connections;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// Makes a port's connections stop receiving while the silo has not caught up with them. Orleans' sockets can do that, but no option turns
/// it on. Without it, they move all that a fast client sends into the heap.
/// </summary>
internal static class BackPressure
{
    /// <summary>A connection stops receiving when this many bytes wait to be looked at.</summary>
    public const int MaxUnreadBytes = 128 * 1024;

    public static readonly NamedPackage Package = new("Orleans.Core")
    {
        Warning = "A client that sends faster than the silo reads can exhaust its memory.",
    };

    private static readonly NamedType OrleansListener = Package.Declare("Orleans.Networking.Shared.SocketConnectionListener");
    private static readonly NamedMember ListenSocket = OrleansListener.Value<Socket>("_listenSocket");
    private static readonly NamedMember Pool = OrleansListener.Value<MemoryPool<byte>>("_memoryPool");
    private static readonly NamedMember Schedulers = OrleansListener.Value<object>("_schedulers");
    private static readonly NamedMember Trace = OrleansListener.Value<object>("_trace");
    private static readonly NamedMember GetScheduler = Package.Declare("Orleans.Networking.Shared.SocketSchedulers").Method("GetScheduler");
    private static readonly NamedType Connection = Package.Declare("Orleans.Networking.Shared.SocketConnection");
    private static readonly NamedMember Start = Connection.Method("Start");

    private static readonly NamedMember NewConnection = Connection.Method(
        ConstructorInfo.ConstructorName, typeof(Socket), typeof(MemoryPool<byte>), typeof(PipeScheduler), null, typeof(long?),
        typeof(long?));

    /// <summary>Wraps Orleans' listeners. Other ports, and transports that the application has chosen, stay as they are.</summary>
    public static IConnectionListenerFactory AddTo(IConnectionListenerFactory listeners, int port) =>
        Package.FindMissing().Any() ? listeners : new Factory(listeners, port);

    /// <summary>The port's first middleware. A paused socket notices its end only when its reader is done.</summary>
    public static ConnectionDelegate ReleaseAtEnd(ConnectionDelegate next) => async connection =>
    {
        var input = connection.Transport.Input;
        try
        {
            await next(connection);
        }
        finally
        {
            await input.CompleteAsync();
        }
    };

    private sealed class Factory(IConnectionListenerFactory inner, int port) : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            var listener = await inner.BindAsync(endpoint, cancellationToken);
            return (endpoint as IPEndPoint)?.Port == port && OrleansListener.Is(listener.GetType()) ? new Listener(listener) : listener;
        }
    }

    private sealed class Listener(IConnectionListener inner) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (true)
            {
                try
                {
                    return Open(await ListenSocket.Get<Socket>(inner).AcceptAsync(cancellationToken));
                }
                catch (Exception exception)
                    when (exception is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
                {
                    // The port was closed.
                    return null;
                }
                catch (SocketException)
                {
                    // The client has reset its connection before it was accepted.
                    continue;
                }
            }
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();

        // The socket inherits the keep-alive settings of the listening one.
        private ConnectionContext Open(Socket socket)
        {
            socket.NoDelay = true;
            var scheduler = GetScheduler.Invoke(Schedulers.Get<object>(inner));
            var connection = NewConnection.Construct(
                socket, Pool.Get<MemoryPool<byte>>(inner), scheduler, Trace.Get<object>(inner), (long)MaxUnreadBytes, null);
            Start.Invoke(connection);
            return (ConnectionContext)connection;
        }
    }
}
