using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace MultiDc.Server.Tests.Transport;

/// <summary>A loopback port that leads wherever a test wants, and records what callers send.</summary>
internal sealed class GatewayTap : IAsyncDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource stop = new();
    private readonly ConcurrentQueue<(TcpClient Caller, MemoryStream Sent)> connections = new();
    private readonly Task accepting;
    private volatile int targetPort;
    private volatile bool isSilent;

    public GatewayTap()
    {
        listener.Start();
        Port = ((IPEndPoint)listener.LocalEndpoint).Port;
        accepting = AcceptAsync();
    }

    public int Port { get; }

    public string Address => $"127.0.0.1:{Port}";

    public int Accepted => connections.Count;

    public long SentBytes => connections.Sum(static connection =>
    {
        lock (connection.Sent)
        {
            return connection.Sent.Length;
        }
    });

    /// <summary>Closes all connections. New ones lead to this port, or are closed if it is zero.</summary>
    public void LeadTo(int port)
    {
        targetPort = port;
        foreach (var (caller, _) in connections)
        {
            caller.Dispose();
        }
    }

    /// <summary>Keeps the connections open, but passes nothing on.</summary>
    public void FallSilent() => isSilent = true;

    public bool HasSeen(ReadOnlyMemory<byte> secret) => connections.Any(connection =>
    {
        lock (connection.Sent)
        {
            return connection.Sent.ToArray().AsSpan().IndexOf(secret.Span) >= 0;
        }
    });

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();

        // The loop ends as canceled.
        await accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            var caller = await listener.AcceptTcpClientAsync(stop.Token);
            var sent = new MemoryStream();
            connections.Enqueue((caller, sent));
            ForwardAsync(caller, sent).Ignore();
        }
    }

    // Any failure closes both connections.
    private async Task ForwardAsync(TcpClient accepted, MemoryStream sent)
    {
        using var caller = accepted;
        if (targetPort is not (> 0 and var port))
        {
            return;
        }

        using var server = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
        caller.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, port, stop.Token);
        var (near, far) = (caller.GetStream(), server.GetStream());
        Task[] copies = [CopyAsync(near, far, sent), CopyAsync(far, near, null)];
        Task.WhenAll(copies).Ignore();
        await Task.WhenAny(copies);
    }

    private async Task CopyAsync(Stream from, Stream to, MemoryStream? record)
    {
        var buffer = new byte[64 * 1024];
        while (await from.ReadAsync(buffer, stop.Token) is > 0 and var count)
        {
            if (record is not null)
            {
                lock (record)
                {
                    record.Write(buffer, 0, count);
                }
            }

            if (!isSilent)
            {
                await to.WriteAsync(buffer.AsMemory(0, count), stop.Token);
            }
        }
    }
}
