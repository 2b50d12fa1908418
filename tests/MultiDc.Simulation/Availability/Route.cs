namespace MultiDc.Simulation.Availability;

/// <summary>One direction between two datacenters. All their connections share its bandwidth.</summary>
internal sealed class Route(TimeSpan roundTrip)
{
    private TimeSpan busyUntil;

    public Link Link { get; } = new(new(roundTrip / 2, roundTrip / 50, 0, 0, 0));

    /// <summary>TCP's first retransmission timeout on Linux.</summary>
    public TimeSpan RetransmitAfter => roundTrip + TimeSpan.FromMilliseconds(200);

    /// <summary>Null if the bandwidth is unlimited.</summary>
    public double? BytesPerSecond { get; set; }

    /// <summary>Occupies the route after those who came earlier. Returns the time until it is free again.</summary>
    public TimeSpan Occupy(TimeSpan duration, TimeSpan now)
    {
        busyUntil = (busyUntil > now ? busyUntil : now) + duration;
        return busyUntil - now;
    }
}
