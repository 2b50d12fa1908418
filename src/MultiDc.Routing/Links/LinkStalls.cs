using MultiDc.Routing.Bulk;

namespace MultiDc.Routing.Links;

/// <summary>
/// Recognizes a link that keeps stalling, because it loses packets or flaps. Such a link answers most pings, and so counts as up. One
/// thread reports the answers with the time, and any thread may ask.
/// </summary>
internal sealed class LinkStalls
{
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(30);

    // TCP waits at least 200 ms before it retransmits.
    private static readonly TimeSpan Stall = TimeSpan.FromMilliseconds(180);

    private TimeSpan? lastAt;
    private long frequentUntilTicks = long.MinValue;

    /// <summary>Lets callers skip the clock for a link that has always been steady.</summary>
    public bool WereEverFrequent => Volatile.Read(ref frequentUntilTicks) != long.MinValue;

    /// <summary>True if the link has stalled twice recently. A single outage or restart does not count.</summary>
    public bool AreFrequent(TimeSpan now) => now.Ticks < Volatile.Read(ref frequentUntilTicks);

    /// <param name="silence">How long the link was silent after a ping.</param>
    /// <param name="usual">Its usual round trip. Within one site, a stall comes from a busy process, which no other route avoids.</param>
    /// <param name="now">The time.</param>
    public void NoteAnswer(TimeSpan silence, TimeSpan? usual, TimeSpan now)
    {
        if (usual is null || BulkLimits.IsNear(usual) || silence < usual + Stall)
        {
            return;
        }

        // Several pings may have waited for the same stall.
        var begunAt = now - silence;
        if (begunAt >= lastAt && begunAt - lastAt < Memory)
        {
            Volatile.Write(ref frequentUntilTicks, (now + Memory).Ticks);
        }

        lastAt = now;
    }
}
