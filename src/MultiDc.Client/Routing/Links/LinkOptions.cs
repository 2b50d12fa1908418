namespace MultiDc.Routing.Links;

/// <summary>How the connections to other datacenters are made and checked.</summary>
public sealed class LinkOptions
{
    /// <summary>
    /// How often each gateway of another datacenter is pinged, to check that it is up. Silos detect an unresponsive leader with separate
    /// pings, which follow <c>HeartbeatTicks</c>. Default: 500 ms.
    /// </summary>
    public TimeSpan PingInterval { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>A gateway counts as down if it does not answer a ping within this time. Default: 1 s.</summary>
    public TimeSpan PingTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>A connection that receives nothing for this long is replaced. Default: 3 s.</summary>
    public TimeSpan RenewAfter { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The number of connections on which a silo sends Raft messages to each gateway of the other datacenters. Clients ignore it. Default:
    /// one for every 4 processors and 512 MiB of heap, from 1 to 8.
    /// </summary>
    public int Lanes { get; set; } =
        (int)Math.Clamp(Math.Min(Environment.ProcessorCount / 4, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / (512 << 20)), 1, 8);

    /// <summary>
    /// True lets a silo learn the silos of other datacenters that are not listed as gateways, and send Raft messages directly to those that
    /// it can reach. Set it only if silos may connect to the addresses that these silos advertise. Clients ignore it. Default: false.
    /// </summary>
    public bool DiscoverSilos { get; set; }

    /// <summary>
    /// True lets a running client move to another system, such as a restored one, after its own has stopped answering. Set it only if the
    /// gateways can never lead to an unrelated system. Silos ignore it. Default: false.
    /// </summary>
    public bool AllowSystemChange { get; set; }

    internal IEnumerable<string> Problems()
    {
        if (Lanes is < 1 or > 32)
        {
            yield return $"Links:Lanes {Lanes} must be between 1 and 32";
        }

        foreach (var (name, value) in new[] { (nameof(PingInterval), PingInterval), (nameof(PingTimeout), PingTimeout), (nameof(RenewAfter), RenewAfter) })
        {
            if (value < TimeSpan.FromMilliseconds(10) || value > TimeSpan.FromMinutes(1))
            {
                yield return $"Links:{name} {value} must be between 10 ms and 1 minute";
            }
        }
    }
}
