using System.Buffers.Binary;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using ARSoft.Tools.Net.Dns;
using Microsoft.Extensions.Logging;
using MultiDc.CommandLine;

namespace MultiDc.Host.NameServer;

/// <summary>Takes queries over UDP and TCP on one port.</summary>
internal sealed partial class DnsPort : IDisposable
{
    public const int MaxConnections = 128;

    private const int MaxQueryBytes = 4096;
    private const int LengthBytes = sizeof(ushort);

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan FailurePause = TimeSpan.FromMilliseconds(100);

    private readonly Socket udp;
    private readonly Socket tcp;
    private readonly DnsResponder responder;
    private readonly DnsRateLimit limit;
    private readonly ILogger logger;
    private readonly Counter<long>? queries;
    private readonly Counter<long>? evictions;

    // The one that was used longest ago comes first.
    private readonly LinkedList<Socket> connections = [];

    /// <exception cref="CommandException">The port cannot be opened.</exception>
    public DnsPort(IPEndPoint endpoint, DnsResponder responder, DnsRateLimit limit, Meter? meter, ILogger logger)
    {
        (this.responder, this.limit, this.logger) = (responder, limit, logger);
        (udp, tcp) = Open(endpoint, tries: endpoint.Port == 0 ? 10 : 1);
        queries = meter?.CreateCounter<long>("multidc.dns.queries", "{query}", "DNS queries, by response code.");
        evictions = meter?.CreateCounter<long>("multidc.dns.evictions", "{connection}", "DNS connections closed to admit new ones.");
    }

    public IPEndPoint Endpoint => (IPEndPoint)tcp.LocalEndPoint!;

    /// <summary>Runs until it is cancelled. UDP has threads of its own, so a flood cannot take the pool from the silo.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        await using var closing = stop.Register(Dispose);
        await await Task.WhenAny(Enumerable.Range(0, Math.Clamp(Environment.ProcessorCount / 4, 1, 4))
            .Select(_ => Task.Factory.StartNew(() => ServeUdp(stop), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default))
            .Append(AcceptAsync(stop)));
    }

    public void Dispose()
    {
        udp.Dispose();
        tcp.Dispose();
    }

    private static (Socket Udp, Socket Tcp) Open(IPEndPoint endpoint, int tries)
    {
        var udp = new Socket(endpoint.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { ReceiveBufferSize = 1024 * 1024 };
        var tcp = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                udp.DualMode = true;
                tcp.DualMode = true;
            }

            tcp.Bind(endpoint);
            udp.Bind(tcp.LocalEndPoint!);
            tcp.Listen();
            return (udp, tcp);
        }
        catch (SocketException exception)
        {
            udp.Dispose();
            tcp.Dispose();
            return tries > 1 ? Open(endpoint, tries - 1) : throw new CommandException(
                ExitCode.ServiceUnavailable, $"DNS cannot listen on {endpoint}: {exception.Message}", exception);
        }
    }

    private void ServeUdp(CancellationToken stop)
    {
        var (query, response) = (new byte[MaxQueryBytes], new byte[DnsResponse.MaxUdpBytes]);
        EndPoint client = new IPEndPoint(udp.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 0);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var received = udp.ReceiveFrom(query, ref client);
                if (Respond(new(query, 0, received), response, client, isUdp: true) is > 0 and var length)
                {
                    udp.SendTo(response.AsSpan(0, length), client);
                }
            }
            catch (Exception exception)
            {
                Note(exception);
            }
        }
    }

    private async Task AcceptAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var connection = new LinkedListNode<Socket>(await tcp.AcceptAsync(stop));
                lock (connections)
                {
                    connections.AddLast(connection);
                    if (connections is { Count: > MaxConnections, First.Value: var oldest })
                    {
                        connections.RemoveFirst();
                        oldest.Dispose();
                        evictions?.Add(1);
                    }
                }

                _ = Task.Run(() => ServeTcpAsync(connection, stop), CancellationToken.None);
            }
            catch (Exception exception)
            {
                Note(exception);
                await Task.Delay(FailurePause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task ServeTcpAsync(LinkedListNode<Socket> connection, CancellationToken stop)
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using var socket = connection.Value;
        var (query, response) = (new byte[MaxQueryBytes], GC.AllocateUninitializedArray<byte>(LengthBytes + ushort.MaxValue));
        try
        {
            await using var stream = new NetworkStream(socket);
            idle.CancelAfter(IdleTimeout);
            while (await stream.ReadAtLeastAsync(query.AsMemory(0, LengthBytes), LengthBytes, false, idle.Token) == LengthBytes
                && BinaryPrimitives.ReadUInt16BigEndian(query) is <= MaxQueryBytes and var announced)
            {
                await stream.ReadExactlyAsync(query, 0, announced, idle.Token);
                var length = Respond(new(query, 0, announced), response.AsSpan(LengthBytes), socket.RemoteEndPoint!, isUdp: false);
                if (length == 0)
                {
                    break;
                }

                Requeue(connection, isOpen: true);
                idle.CancelAfter(IdleTimeout);
                BinaryPrimitives.WriteUInt16BigEndian(response, (ushort)length);
                await stream.WriteAsync(response.AsMemory(0, LengthBytes + length), idle.Token);

                // A client that always has a query ready must not keep this thread.
                await Task.Yield();
            }
        }
        catch (Exception exception)
        {
            Note(exception);
        }

        Requeue(connection, isOpen: false);
    }

    private void Requeue(LinkedListNode<Socket> connection, bool isOpen)
    {
        lock (connections)
        {
            var list = connection.List;
            list?.Remove(connection);
            if (isOpen)
            {
                list?.AddLast(connection);
            }
        }
    }

    private int Respond(ArraySegment<byte> query, Span<byte> buffer, EndPoint client, bool isUdp)
    {
        var (length, code) = responder.Respond(query, buffer, isUdp, limit.TryAdmit(((IPEndPoint)client).Address));
        queries?.Add(1, new KeyValuePair<string, object?>("code", code switch
        {
            ReturnCode.NoError => "NOERROR",
            ReturnCode.NxDomain => "NXDOMAIN",
            ReturnCode.ServerFailure => "SERVFAIL",
            ReturnCode.Refused => "REFUSED",
            ReturnCode.FormatError => "FORMERR",
            ReturnCode.NotImplemented => "NOTIMP",
            _ => "BADVERS",
        }));
        return length;
    }

    // Clients come and go as they like.
    private void Note(Exception exception) => LogFailed(
        logger,
        exception is SocketException or IOException or OperationCanceledException or ObjectDisposedException
            ? LogLevel.Trace : LogLevel.Warning,
        exception.Message);

    [LoggerMessage(EventId = 7121, Message = "A query of DNS got no response: {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, string reason);
}
