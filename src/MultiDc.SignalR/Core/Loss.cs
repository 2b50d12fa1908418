namespace MultiDc.SignalR.Core;

/// <summary>Why the backplane closes a connection. The names appear in a metric.</summary>
internal enum CloseReason
{
    /// <summary>Messages of a sender have not arrived.</summary>
    Gap,

    /// <summary>This server cannot read from its cluster's router.</summary>
    Unreachable,

    /// <summary>The router has discarded messages before this server read them.</summary>
    Behind,

    /// <summary>The connection's own queue is full.</summary>
    Slow,

    Stopping,
}

/// <summary>Describes the connections that may have missed a message.</summary>
/// <param name="Reason">How the message was lost.</param>
/// <param name="Until">Connections that began later are not affected.</param>
/// <param name="Slots">Null if the recipients are unknown.</param>
internal sealed record Loss(CloseReason Reason, TimeSpan Until, IReadOnlySet<int>? Slots = null)
{
    /// <param name="connectedAt">When the connection began.</param>
    /// <param name="slots">Its slots, including those of the groups that it has left.</param>
    public bool Affects(TimeSpan connectedAt, IEnumerable<int> slots) => connectedAt <= Until && (Slots is null || Slots.Overlaps(slots));
}
