namespace MultiDc.Wan.Links;

/// <summary>
/// One direction between two datacenters. It decides what happens to each packet, and counts. It has no clock and no random numbers of its
/// own.
/// </summary>
internal sealed class WanLink(string from, string to, LinkRules usualRules, int maxQueuedPackets, Random random)
{
    private const double NanosecondsPerMs = 1e6;

    // Like a router with a large buffer, a link with a limited rate drops the packets that would wait longer than this.
    private const long MaxWaitNanoseconds = 1_000_000_000;

    private readonly LinkRules usual = usualRules;
    private readonly Dictionary<uint, Path> paths = [];
    private LinkCounters counters;
    private int queued;

    public string From => from;

    public string To => to;

    /// <summary>The current rules.</summary>
    public LinkRules Rules { get; private set; } = usualRules;

    public LinkCounters Counters => counters;

    /// <summary>The number of packets and duplicates on the way.</summary>
    public int QueuedPackets => queued;

    public void Change(LinkRulesChange change) => Rules = change.ApplyTo(Rules);

    /// <summary>Restores the rules with which the link was created.</summary>
    public void Heal() => Rules = usual;

    /// <summary>Sends a packet.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="now">The time in nanoseconds.</param>
    /// <param name="address">Its destination.</param>
    public PacketFate Send(int bytes, long now, uint address = 0)
    {
        counters = counters with { SentPackets = counters.SentPackets + 1, SentBytes = counters.SentBytes + bytes };
        if (Rules.Cut)
        {
            counters = counters with { CutPackets = counters.CutPackets + 1 };
            return default;
        }

        if (Happens(Rules.Loss))
        {
            counters = counters with { LostPackets = counters.LostPackets + 1 };
            return default;
        }

        var copies = 1;
        if (Happens(Rules.Duplicate))
        {
            copies = 2;
            counters = counters with { DuplicatedPackets = counters.DuplicatedPackets + 1 };
        }

        if (!paths.TryGetValue(address, out var path))
        {
            paths[address] = path = new();
        }

        var accepted = path.BusyUntil > now + MaxWaitNanoseconds ? 0 : Math.Min(copies, maxQueuedPackets - queued);
        counters = counters with { RefusedPackets = counters.RefusedPackets + copies - accepted };
        queued += accepted;
        return accepted == 0 ? default : new(accepted, Arrival(path, Departure(path, bytes, now)));
    }

    /// <summary>Returns whether a packet that is due arrives.</summary>
    public bool Arrive(int bytes)
    {
        queued--;
        if (Rules.Cut)
        {
            counters = counters with { CutPackets = counters.CutPackets + 1 };
            return false;
        }

        counters = counters with { DeliveredPackets = counters.DeliveredPackets + 1, DeliveredBytes = counters.DeliveredBytes + bytes };
        return true;
    }

    private long Departure(Path path, int bytes, long now)
    {
        if (Rules.RateKbit is not { } rate)
        {
            return now;
        }

        path.BusyUntil = Math.Max(path.BusyUntil, now) + (long)(bytes * 8 * NanosecondsPerMs / rate);
        return path.BusyUntil;
    }

    private long Arrival(Path path, long now)
    {
        var delayMs = Rules.DelayMs + Rules.SlowMs;
        if (Happens(Rules.Reorder))
        {
            // Later packets do not wait for this one, so it does not change the last arrival.
            counters = counters with { ReorderedPackets = counters.ReorderedPackets + 1 };
            return now + (long)((delayMs + random.NextDouble() * Math.Max(delayMs, 1)) * NanosecondsPerMs);
        }

        if (Rules.JitterMs > 0)
        {
            delayMs = Math.Max(0, delayMs + (2 * random.NextDouble() - 1) * Rules.JitterMs);
        }

        // Packets stay in order despite the jitter, and also when the delay has just become shorter.
        path.LastArrival = Math.Max(path.LastArrival, now + (long)(delayMs * NanosecondsPerMs));
        return path.LastArrival;
    }

    // Draw no random number for a rule that is off, so that it does not change the random numbers of the others.
    private bool Happens(double chance) => chance > 0 && random.NextDouble() < chance;

    /// <summary>The queue of packets for one destination address.</summary>
    private sealed class Path
    {
        public long BusyUntil { get; set; } = long.MinValue;

        public long LastArrival { get; set; } = long.MinValue;
    }
}

/// <summary>What happens to a packet.</summary>
/// <param name="Copies">The number of copies that arrive. 0 if the packet was dropped.</param>
/// <param name="Arrival">The time of arrival in nanoseconds, by the caller's clock.</param>
internal readonly record struct PacketFate(int Copies, long Arrival);
