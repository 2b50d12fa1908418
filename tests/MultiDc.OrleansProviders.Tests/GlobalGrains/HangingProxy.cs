using System.Net;
using System.Net.Sockets;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Forwards TCP connections on the loopback interface, and can hold back their data without closing them.</summary>
internal sealed class HangingProxy : IDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private volatile TaskCompletionSource? hang;

    public HangingProxy(IPEndPoint target)
    {
        listener.Start();
        AcceptAsync(target).Ignore();
    }

    public IPEndPoint Endpoint => (IPEndPoint)listener.LocalEndpoint;

    public void Hang() => hang = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Resume() => hang?.TrySetResult();

    public void Dispose()
    {
        Resume();
        listener.Dispose();
    }

    private async Task AcceptAsync(IPEndPoint target)
    {
        while (true)
        {
            ServeAsync(await listener.AcceptTcpClientAsync(), target).Ignore();
        }
    }

    private async Task ServeAsync(TcpClient accepted, IPEndPoint target)
    {
        using var client = accepted;
        using var server = new TcpClient();
        await server.ConnectAsync(target);
        Task[] copies = [CopyAsync(client.GetStream(), server.GetStream()), CopyAsync(server.GetStream(), client.GetStream())];
        Task.WhenAll(copies).Ignore();
        await Task.WhenAny(copies);
    }

    private async Task CopyAsync(NetworkStream from, NetworkStream to)
    {
        var buffer = new byte[4096];
        while (await from.ReadAsync(buffer) is > 0 and var count)
        {
            await (hang?.Task ?? Task.CompletedTask);
            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
