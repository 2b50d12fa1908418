using System.Net;

namespace MultiDc.Routing.Tls;

/// <summary>
/// Bounds how many connections others begin at the same time. Until a certificate was checked, anybody can have opened the connection, and
/// can hold it for some seconds. One address gets only a part of the places, so it cannot take those of everybody.
/// </summary>
/// <param name="most">The places of all addresses together.</param>
/// <param name="mostOfAddress">The places of one address.</param>
internal sealed class HandshakeLimit(int most = HandshakeLimit.Most, int mostOfAddress = HandshakeLimit.MostOfAddress)
{
    /// <summary>The places of all addresses together.</summary>
    public const int Most = 1000;

    /// <summary>The places of one address.</summary>
    public const int MostOfAddress = 250;

    private readonly Lock gate = new();
    private readonly Dictionary<IPAddress, int> taken = [];
    private int all;

    /// <summary>How many are taken now.</summary>
    public int Taken => Volatile.Read(ref all);

    /// <summary>Takes a place for a connection.</summary>
    /// <returns>The place, which becomes free when it is disposed of. Null if there is none.</returns>
    public IDisposable? TryTake(IPAddress address)
    {
        lock (gate)
        {
            var own = taken.GetValueOrDefault(address);
            if (all >= most || own >= mostOfAddress)
            {
                return null;
            }

            taken[address] = own + 1;
            all++;
        }

        return new Place(this, address);
    }

    private void Free(IPAddress address)
    {
        lock (gate)
        {
            all--;
            if (--taken[address] == 0)
            {
                taken.Remove(address);
            }
        }
    }

    private sealed class Place(HandshakeLimit limit, IPAddress address) : IDisposable
    {
        private int isFree;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref isFree, 1) == 0)
            {
                limit.Free(address);
            }
        }
    }
}
