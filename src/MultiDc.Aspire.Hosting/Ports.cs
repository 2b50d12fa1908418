using System.Net;
using System.Net.Sockets;

namespace MultiDc.AspireHosting;

/// <summary>Chooses loopback ports. Orleans' connections name their addresses, so Aspire's proxy cannot stand between them.</summary>
internal sealed class Ports(string folder)
{
    private readonly HashSet<int> assigned = [];

    public int[] Find(int count) => [.. Enumerable.Range(0, count).Select(_ => FindOne())];

    /// <summary>
    /// Returns the ports that a resource had in the previous run, if they are free. The membership table outlasts the app host, and a silo
    /// replaces its old entry at once only if it has the same address. Otherwise it cannot join until that entry is stale.
    /// </summary>
    public int[] Keep(string resource, int count)
    {
        var file = Path.Combine(folder, $"{resource}.ports");
        var earlier = File.Exists(file) ? File.ReadAllLines(file) : [];
        var ports = new int[count];
        for (var i = 0; i < count; i++)
        {
            var isKept = ushort.TryParse(earlier.ElementAtOrDefault(i), out var port) && port > 0 && IsFree(port) && assigned.Add(port);
            ports[i] = isKept ? port : FindOne();
        }

        File.WriteAllLines(file, ports.Select(static port => $"{port}"));
        return ports;
    }

    private static bool IsFree(int port)
    {
        try
        {
            Listen(port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static int Listen(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private int FindOne()
    {
        while (true)
        {
            var port = Listen(0);
            if (assigned.Add(port))
            {
                return port;
            }
        }
    }
}
