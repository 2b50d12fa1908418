using MultiDc.OrleansProviders.Deadlines.Core;

namespace MultiDc.OrleansProviders;

/// <summary>A deadline whose time has come. See <see cref="IDeadlineHandler"/>.</summary>
public sealed class DueDeadline
{
    internal DueDeadline(StoredDeadline stored, ulong revision)
    {
        Name = stored.Name;
        DueAt = DateTimeOffset.FromUnixTimeMilliseconds(stored.At);
        Revision = revision;
    }

    /// <summary>The name with which it was set.</summary>
    public string Name { get; }

    /// <summary>When it became due, in UTC and rounded up to a millisecond.</summary>
    public DateTimeOffset DueAt { get; }

    /// <summary>The revision of its key.</summary>
    internal ulong Revision { get; }

    /// <summary>
    /// Pass the result to <see cref="StateWriteExtensions.WriteStateAsync"/> to remove the deadline atomically with the state. That write
    /// then happens exactly once. It is refused if the deadline was cancelled or replaced while the handler ran.
    /// </summary>
    public Deadline Done() => Deadline.Finish(this);
}
