using System.Net;
using System.Net.Sockets;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime;

namespace MultiDc.Routing.Links;

/// <summary>
/// Resolves the name of one gateway for an Orleans client. A name can have several addresses: those of one machine, or of all silos of a
/// datacenter. One address is used as long as it works, even if name servers return others meanwhile, because Orleans closes the connection
/// to an address that is no longer listed. When it fails, the next one is used. When all have failed, the name is resolved again. If that
/// fails too, the last addresses are kept.
/// </summary>
/// <param name="host">A name or an address.</param>
/// <param name="port">The port, the same at all addresses.</param>
/// <param name="refreshPeriod">How often Orleans asks for addresses, and the shortest time between two lookups.</param>
/// <param name="names">Looks names up.</param>
/// <param name="time">The clock.</param>
internal sealed class GatewayAddress(string host, int port, TimeSpan refreshPeriod, INameResolver names, TimeProvider time)
    : IGatewayListProvider
{
    private static readonly TimeSpan LookupPause = TimeSpan.FromSeconds(1);

    private readonly Lock access = new();
    private readonly IPAddress? literal = IPAddress.TryParse(host, out var address) ? address : null;
    private IPAddress[] known = [];
    private IPAddress? given;
    private int current;
    private int failures;
    private long lookedUpAt;
    private bool hasLookedUp;
    private string problem = "";

    public TimeSpan MaxStaleness => refreshPeriod;

    public bool IsUpdatable => true;

    /// <summary>True if no address is left to try. Then the gateway is down, and not only one of its addresses.</summary>
    public bool HaveAllFailed
    {
        get
        {
            lock (access)
            {
                return known.Length <= 1 || failures >= known.Length;
            }
        }
    }

    /// <summary>The addresses of the last lookup.</summary>
    public IEnumerable<IPEndPoint> Endpoints =>
        (literal is null ? Volatile.Read(ref known) : [literal]).Select(one => new IPEndPoint(one, port));

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <summary>Reports that an address does not work. If it is the current one, the next one becomes current.</summary>
    /// <param name="failed">The address. Null: the one that Orleans got last.</param>
    public void MoveOn(IPAddress? failed = null)
    {
        lock (access)
        {
            if (known.Length > 0 && known[current].Equals(failed ?? given))
            {
                failures++;
                current = (current + 1) % known.Length;
            }
        }
    }

    /// <summary>Reports that the current address works.</summary>
    public void Works()
    {
        lock (access)
        {
            failures = 0;
        }
    }

    public async Task<IList<Uri>> GetGateways()
    {
        if (literal is not null)
        {
            return [new IPEndPoint(literal, port).ToGatewayUri()];
        }

        await LookUpIfDueAsync().ConfigureAwait(false);
        lock (access)
        {
            given = known.Length == 0 ? throw new OrleansException(problem) : known[current];
            return [new IPEndPoint(given, port).ToGatewayUri()];
        }
    }

    /// <summary>Waits until the name has an address that has not failed yet, but no longer than the limit.</summary>
    public async Task WaitForUntriedAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        for (var waited = TimeSpan.Zero; waited < limit; waited += LookupPause)
        {
            await Task.Delay(LookupPause, time, cancellationToken).ConfigureAwait(false);
            await LookUpIfDueAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
            lock (access)
            {
                if (failures < known.Length)
                {
                    return;
                }
            }
        }
    }

    private async Task LookUpIfDueAsync()
    {
        if (literal is not null || !IsLookupDue())
        {
            return;
        }

        try
        {
            Learn(await names.ResolveAsync(host).ConfigureAwait(false), "it has no address");
        }
        catch (SocketException exception)
        {
            Learn([], exception.Message);
        }
    }

    private bool IsLookupDue()
    {
        lock (access)
        {
            var isDue = failures >= known.Length && (!hasLookedUp || time.GetElapsedTime(lookedUpAt) >= refreshPeriod);
            if (isDue)
            {
                (hasLookedUp, lookedUpAt) = (true, time.GetTimestamp());
            }

            return isDue;
        }
    }

    private void Learn(IPAddress[] found, string otherwise)
    {
        lock (access)
        {
            if (found.Length == 0)
            {
                // Keep the last addresses, which may still be right. A ping shows whether they are.
                problem = $"the name {host} cannot be resolved: {otherwise}";
                return;
            }

            // Name servers and the operating system may return addresses in any order. The current address stays current if it is still
            // listed.
            if (!found.ToHashSet().SetEquals(known))
            {
                var next = known.Length == 0 ? null : known[current];
                (known, failures) = (found, 0);
                current = Math.Max(0, Array.IndexOf(known, next));
            }
        }
    }
}
