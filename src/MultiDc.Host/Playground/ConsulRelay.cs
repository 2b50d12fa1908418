using System.Net;
using System.Net.Sockets;
using MultiDc.CommandLine;

namespace MultiDc.Host.Playground;

/// <summary>
/// Passes connections on to the Consul port of a silo that answers. It passes on TCP and not HTTP, because Consul's clients try again
/// after a broken connection, and give up after a 503.
/// </summary>
internal sealed class ConsulRelay : IDisposable
{
    // Further ones wait in the system's backlog.
    private const int MaxConnections = 500;

    private readonly PlaygroundCluster cluster;
    private readonly PlaygroundPorts ports;
    private readonly TcpListener listener;
    private readonly SemaphoreSlim places = new(MaxConnections);

    /// <exception cref="CommandException">The port cannot be opened.</exception>
    public ConsulRelay(PlaygroundCluster cluster, PlaygroundPorts ports)
    {
        (this.cluster, this.ports, listener) = (cluster, ports, new(PlaygroundPorts.At(ports.Consul)));
        try
        {
            listener.Start();
        }
        catch (SocketException exception)
        {
            throw new CommandException(
                ExitCode.ServiceUnavailable, $"the playground cannot listen on port {ports.Consul} (--port): {exception.Message}",
                exception);
        }
    }

    /// <summary>Runs until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            await places.WaitAsync(stop);
            try
            {
                _ = PassOnAsync(await listener.AcceptTcpClientAsync(stop), stop);
            }
            catch (SocketException exception)
                when (exception.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted)
            {
                // The visitor has gone before he was accepted.
                places.Release();
            }
        }
    }

    public void Dispose() => listener.Dispose();

    private async Task PassOnAsync(TcpClient visitor, CancellationToken stop)
    {
        try
        {
            if (cluster.ChooseSilo() is var (datacenter, silent))
            {
                using var ending = CancellationTokenSource.CreateLinkedTokenSource(silent, stop);
                using var silo = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
                visitor.NoDelay = true;

                // The silo tells hosts apart by their addresses.
                silo.Client.Bind(new IPEndPoint(((IPEndPoint)visitor.Client.RemoteEndPoint!).Address, 0));
                await silo.ConnectAsync(PlaygroundPorts.At(ports.ConsulOf(datacenter)), ending.Token);
                var (outer, inner) = (visitor.GetStream(), silo.GetStream());
                await Task.WhenAny(outer.CopyToAsync(inner, ending.Token), inner.CopyToAsync(outer, ending.Token));
            }
        }
        catch (Exception exception) when (exception is SocketException or InvalidOperationException or OperationCanceledException)
        {
            // One side has gone. The other one learns it from its closed connection.
        }
        finally
        {
            visitor.Dispose();
            places.Release();
        }
    }
}
