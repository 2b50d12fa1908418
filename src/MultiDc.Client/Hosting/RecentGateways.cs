using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Connections;

namespace MultiDc.Client.Hosting;

/// <summary>The gateways to which the application's own Orleans client has connected. Orleans lists them only asynchronously.</summary>
internal sealed class RecentGateways
{
    private const int MaxRemembered = 16;

    private ImmutableList<IPEndPoint> latestFirst = [];

    public IEnumerable<IPEndPoint> Find() => Volatile.Read(ref latestFirst);

    public ConnectionDelegate Track(ConnectionDelegate next) => connection =>
    {
        if (connection.RemoteEndPoint is IPEndPoint gateway)
        {
            ImmutableInterlocked.Update(ref latestFirst, known => [gateway, .. known.Remove(gateway).Take(MaxRemembered - 1)]);
        }

        return next(connection);
    };
}
