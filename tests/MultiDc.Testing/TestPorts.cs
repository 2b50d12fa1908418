using System.Net;
using System.Net.Sockets;

namespace MultiDc.Testing;

/// <summary>
/// Ports for silos that a test starts later, or starts again. A port that the system has chosen would not do: it gives the same numbers to
/// outgoing connections. These lie below those, and above the ones of Orleans' test clusters.
/// </summary>
public static class TestPorts
{
    private const int First = 30100;
    private const int Count = 2600;

    // Test projects run beside each other, so each begins somewhere else.
    private static int taken = Random.Shared.Next(Count);

    /// <summary>A port on the loopback address that is free now.</summary>
    public static int Next()
    {
        for (var attempt = 1; ; attempt++)
        {
            var port = First + (Interlocked.Increment(ref taken) % Count);
            using var listener = new TcpListener(IPAddress.Loopback, port);
            try
            {
                listener.Start();
                return port;
            }
            catch (SocketException) when (attempt < Count)
            {
                // Another program has it.
            }
        }
    }
}
