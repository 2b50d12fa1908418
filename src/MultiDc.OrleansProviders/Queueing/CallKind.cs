namespace MultiDc.OrleansProviders.Queueing;

/// <summary>The kinds of calls that wait, the most urgent first. A grain that a reminder wakes makes them in the opposite order.</summary>
internal enum CallKind
{
    /// <summary>Any write. It ends work that has begun.</summary>
    Write,

    /// <summary>A read of state, reminders or membership.</summary>
    Read,

    /// <summary>A read of the directory, which comes before an activation.</summary>
    Lookup,

    /// <summary>A read before the claim of a tick. No time limit of Orleans runs yet.</summary>
    Tick,
}
