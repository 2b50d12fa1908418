using System.Net;
using System.Net.Sockets;

namespace MultiDc.Trials.Launching;

/// <summary>Finds ports for silos that start later, or start again.</summary>
internal static class LoopbackPorts
{
    // Below the ports that systems give to outgoing connections, so that they stay free.
    // Those of local.sh are lower, and those of Orleans' test clusters higher.
    private const int First = 14_000;
    private const int Count = 6_000;

    /// <exception cref="IOException">Too few are free.</exception>
    public static int[] Find(int wanted)
    {
        var from = Random.Shared.Next(Count);
        int[] ports = [.. Enumerable.Range(from, Count).Select(static i => First + (i % Count)).Where(IsFree).Take(wanted)];
        return ports.Length == wanted
            ? ports
            : throw new IOException($"fewer than {wanted} ports from {First} to {First + Count - 1} are free on {IPAddress.Loopback}");
    }

    private static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
