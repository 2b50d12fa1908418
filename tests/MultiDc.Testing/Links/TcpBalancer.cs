using System.Net;
using System.Net.Sockets;

namespace MultiDc.Testing.Links;

/// <summary>A TCP load balancer that sends each new connection to the next of its targets.</summary>
public sealed class TcpBalancer : IAsyncDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly TcpListener listener;
    private readonly Task accepting;

    public TcpBalancer(IPEndPoint endpoint, Func<IReadOnlyList<IPEndPoint>> targets)
    {
        listener = new(endpoint);
        listener.Start();
        accepting = AcceptAsync(targets);
    }

    public IPEndPoint Endpoint => (IPEndPoint)listener.LocalEndpoint;

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync().ConfigureAwait(false);

        // The loop ends as canceled.
        await accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        listener.Dispose();
    }

    private async Task AcceptAsync(Func<IReadOnlyList<IPEndPoint>> targets)
    {
        for (var turn = 0; ; turn++)
        {
            var client = await listener.AcceptTcpClientAsync(stop.Token).ConfigureAwait(false);
            if (targets() is [_, ..] all)
            {
                _ = ForwardAsync(client, all[turn % all.Count]);
            }
            else
            {
                client.Dispose();
            }
        }
    }

    // Any failure closes both connections, which is all that a client learns from a real load balancer.
    private async Task ForwardAsync(TcpClient accepted, IPEndPoint target)
    {
        using var client = accepted;
        using var server = new TcpClient(target.AddressFamily) { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(target, stop.Token).ConfigureAwait(false);
        var (near, far) = (client.GetStream(), server.GetStream());
        await Task.WhenAny(near.CopyToAsync(far, stop.Token), far.CopyToAsync(near, stop.Token)).ConfigureAwait(false);
    }
}
