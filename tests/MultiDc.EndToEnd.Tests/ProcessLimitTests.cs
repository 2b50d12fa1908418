using System.Net;
using System.Net.Sockets;

namespace MultiDc.EndToEnd.Tests;

/// <summary>A real silo under the limits of a small container.</summary>
[Trait("Group", "load")]
public sealed class ProcessLimitTests
{
    // Below the ports that the system gives to outgoing connections, and below those of test clusters.
    private const int FirstPort = 21900;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task Busy_shards_are_overwritten_with_more_than_the_heap_and_a_restart_serves()
    {
        var script = await new TestProcess(
            "bash", Repository.PathOf("infra", "bench", "memory.sh"), "--shards", "64", "--heap-mib", "256", "--times", "2",
            "--clients", "32", "--port", $"{FirstPort}", "--program", HostProcess.HostAssembly).RunAsync();
        Assert.True(script.ExitCode == 0, script.All);
    }

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task Idle_connections_leave_the_store_its_files_and_their_places_come_back()
    {
        const int gateway = FirstPort + 11;
        var folder = new TemporaryFolder();
        var silo = new TestProcess(
            "bash", "-c", "ulimit -n 1024 && exec \"$@\" 2>&1", "bash", "dotnet", HostProcess.HostAssembly, "run",
            "--set", $"MultiDc:DataFolder={folder.Path}", "--set", $"Silo:SiloPort={gateway - 1}", "--set", $"Silo:GatewayPort={gateway}")
            .Start();
        List<Socket> idle = [];
        List<Task> closed = [];
        try
        {
            await silo.WaitForLineAsync("serves on gateway");
            for (var i = 0; i < 900; i++)
            {
                idle.Add(new(SocketType.Stream, ProtocolType.Tcp));
                closed.Add(await ConnectAsync(idle[^1], gateway) ? WaitUntilClosedAsync(idle[^1]) : Task.CompletedTask);
            }

            // When the last one is closed, the silo has seen all of them.
            await silo.WaitForLineAsync("refuses connections");
            await closed[^1];
            Assert.InRange(Directory.GetFileSystemEntries($"/proc/{silo.Id}/fd").Length, 1, 1024 - 256 - 128);

            await Task.WhenAll(closed);
            var put = await HostProcess.RunAsync("put", "k", "v", "--gateway", $"dc1=127.0.0.1:{gateway}", "--timeout", "120");
            Assert.True(put.ExitCode == 0, put.All);
        }
        finally
        {
            idle.ForEach(static socket => socket.Dispose());
            await silo.DisposeAsync();
        }

        folder.Dispose();
    }

    // False if the silo has closed the connection so soon that connecting reports it.
    private static async Task<bool> ConnectAsync(Socket socket, int port)
    {
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port);
            return true;
        }
        catch (SocketException exception) when (IsReset(exception))
        {
            return false;
        }
    }

    private static bool IsReset(SocketException exception) =>
        exception.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown;

    private static async Task WaitUntilClosedAsync(Socket socket)
    {
        try
        {
            Assert.Equal(0, await socket.ReceiveAsync(new byte[1]).WaitAsync(Patience));
        }
        catch (SocketException exception) when (IsReset(exception))
        {
            // That closes it too.
        }
    }
}
