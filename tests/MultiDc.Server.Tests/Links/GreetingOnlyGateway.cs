using System.Net;
using System.Net.Sockets;

namespace MultiDc.Server.Tests.Links;

/// <summary>
/// Answers a client's greeting with that of a real gateway, and hangs up at the first request. To a client, a silo port looks like this if
/// its greeting is quicker than its refusal.
/// </summary>
internal sealed class GreetingOnlyGateway : IAsyncDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource stopping = new();
    private readonly Task running;
    private volatile bool isSilent;

    /// <param name="gatewayPort">The real gateway's.</param>
    public GreetingOnlyGateway(int gatewayPort)
    {
        listener.Start();
        running = RunAsync(gatewayPort);
    }

    public string Address => listener.LocalEndpoint.ToString()!;

    /// <summary>If true, the gateway ignores requests and leaves it to the client to close the connection.</summary>
    public bool IsSilent
    {
        get => isSilent;
        set => isSilent = value;
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync();
        await running;
        listener.Dispose();
        stopping.Dispose();
    }

    // Connections are served concurrently, so that one that the client has abandoned does not block the next.
    private async Task RunAsync(int gatewayPort)
    {
        var serving = new List<Task>();
        try
        {
            while (true)
            {
                serving.Add(ServeAsync(await listener.AcceptTcpClientAsync(stopping.Token), gatewayPort));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(serving);
        }
    }

    private async Task ServeAsync(TcpClient accepted, int gatewayPort)
    {
        var buffer = new byte[4096];
        try
        {
            using var client = accepted;
            using var gateway = new TcpClient();
            await gateway.ConnectAsync(IPAddress.Loopback, gatewayPort, stopping.Token);
            var (near, far) = (client.GetStream(), gateway.GetStream());
            await far.WriteAsync(buffer.AsMemory(0, await near.ReadAsync(buffer, stopping.Token)), stopping.Token);
            await near.WriteAsync(buffer.AsMemory(0, await far.ReadAsync(buffer, stopping.Token)), stopping.Token);
            await near.ReadAtLeastAsync(buffer, 1, throwOnEndOfStream: false, stopping.Token);
            if (IsSilent)
            {
                await near.CopyToAsync(Stream.Null, stopping.Token);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException or SocketException)
        {
            // The client has hung up first, or the test has ended.
        }
    }
}
