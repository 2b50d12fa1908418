using MultiDc.Routing.Bulk;

namespace MultiDc.Routing.Links;

/// <summary>
/// Recognizes a link that keeps stalling, because it loses packets or flaps. Such a link answers most pings, and so counts as up. One
/// thread reports the answers with the time, and any thread may ask.
/// </summary>
internal sealed class LinkStalls
{
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(30);

    /// <summary>How long a link counts as unsteady after a ping has timed out.</summary>
    public static readonly TimeSpan Probation = TimeSpan.FromSeconds(5);

    // TCP waits at least 200 ms before it retransmits.
    private static readonly TimeSpan Stall = TimeSpan.FromMilliseconds(180);

    private TimeSpan? lastAt;
    private long unsteadyUntilTicks = long.MinValue;

    /// <summary>Lets callers skip the clock for a link that has always been steady.</summary>
    public bool WasEverUnsteady => Volatile.Read(ref unsteadyUntilTicks) != long.MinValue;

    /// <summary>True if the link has stalled twice recently, or a ping has just timed out.</summary>
    public bool IsUnsteady(TimeSpan now) => now.Ticks < Volatile.Read(ref unsteadyUntilTicks);

    /// <summary>A link that has answered until now has fallen silent. Its neighbors to the same datacenter probably have too.</summary>
    public void NoteTimeout(TimeSpan? usual, TimeSpan now)
    {
        if (usual is not null && !BulkLimits.IsNear(usual) && !IsUnsteady(now + Probation))
        {
            Volatile.Write(ref unsteadyUntilTicks, (now + Probation).Ticks);
        }
    }

    /// <param name="silence">How long the link was silent after a ping.</param>
    /// <param name="usual">Its usual round trip. Within one site, a stall comes from a busy process, which no other route avoids.</param>
    /// <param name="now">The time.</param>
    public void NoteAnswer(TimeSpan silence, TimeSpan? usual, TimeSpan now)
    {
        // Several pings may have waited for the same stall, so only the time since its end counts.
        if (now - lastAt is { } sinceLast && sinceLast < silence)
        {
            silence = sinceLast;
        }

        if (usual is null || BulkLimits.IsNear(usual) || silence < usual + Stall)
        {
            return;
        }

        if (now - silence - lastAt < Memory)
        {
            Volatile.Write(ref unsteadyUntilTicks, (now + Memory).Ticks);
        }

        lastAt = now;
    }
}
