namespace MultiDc;

/// <summary>Pauses that double up to a limit. A struct, because each request has one. So do not keep it in a readonly field.</summary>
internal struct Backoff(TimeSpan first, TimeSpan longest)
{
    private TimeSpan next = first;

    /// <summary>The next pause. The caller adds its jitter.</summary>
    public TimeSpan Next()
    {
        var pause = next;
        next = pause * 2 < longest ? pause * 2 : longest;
        return pause;
    }
}
