namespace MultiDc.Grains;

/// <summary>
/// Asks a replica for the changes after a revision, as a long poll. Any replica may answer, because all apply the same log.
/// </summary>
/// <param name="Filter">Which keys.</param>
/// <param name="After">
/// Only changes after this revision are returned. Null: start now; the reply comes immediately and names the current revision.
/// </param>
/// <param name="MaxBytes">The approximate limit of the reply in bytes of keys and values. One revision is never split.</param>
/// <param name="MaxStaleness">
/// Applies if nothing has changed: the replica must have known within this time that its state was up to date. Otherwise it rejects the
/// request as <see cref="RejectionReason.TooStale"/>, so that a replica that is cut off does not let callers wait forever.
/// </param>
/// <param name="Patience">How long to wait for a change. Zero: do not wait.</param>
/// <param name="Timeout">How long the replica may take after that to find out how old its state is.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WatchRequest")]
internal sealed record WatchRequest(
    [property: Id(0)] WatchFilter Filter,
    [property: Id(1)] Revision? After,
    [property: Id(2)] int MaxBytes,
    [property: Id(3)] TimeSpan MaxStaleness,
    [property: Id(4)] TimeSpan Patience,
    [property: Id(5)] TimeSpan Timeout) : ITicketedRequest
{
    internal const string LongestCallText = "00:00:30";

    /// <summary>
    /// Orleans gives up a call after this time, whatever the process's response timeout is. Patience, timeout and the network must fit into
    /// it.
    /// </summary>
    public static TimeSpan LongestCall { get; } = TimeSpan.Parse(LongestCallText, System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>
    /// The ticket of the user, from <see cref="IAccessGrain"/>. Empty if he has not logged in.
    /// </summary>
    [Id(6)]
    public byte[]? Ticket { get; init; }
}

/// <summary>The changes, which may be none, or the reason why the replica cannot tell.</summary>
/// <param name="Revisions">All matching changes in order, from the requested revision up to <paramref name="UpTo"/>.</param>
/// <param name="UpTo">
/// All changes up to this revision have been returned, so continue after it. Never before the requested revision.
/// </param>
/// <param name="CompactedTo">
/// If not null, the request asked for changes that are no longer in memory: the replica has only those after this revision.
/// </param>
/// <param name="Rejection">Why the replica cannot tell. Null if it can, or has only forgotten the changes.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WatchReply")]
internal sealed record WatchReply(
    [property: Id(0)] IReadOnlyList<WatchedRevision> Revisions, [property: Id(1)] Revision UpTo, [property: Id(2)] Revision? CompactedTo,
    [property: Id(3)] ReadRejected? Rejection)
{
    /// <summary>True if the replica has heeded <see cref="WatchFilter.TellsTransactions"/>.</summary>
    [Id(4)]
    internal bool TellsTransactions { get; init; }

    /// <summary>With a rejection: the shard was split, and the watch has got all its changes.</summary>
    [Id(5)]
    internal bool IsDrained { get; init; }

    /// <summary>With a rejection: the replica lacks the requested changes, but may soon get them from another one.</summary>
    [Id(6)]
    internal bool IsFetchingHistory { get; init; }
}

/// <summary>All changes of one revision that match the watch.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="Events">At least one, unless it is part of a transaction.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WatchedRevision")]
internal sealed record WatchedRevision([property: Id(0)] Revision Revision, [property: Id(1)] IReadOnlyList<WatchEvent> Events)
{
    /// <summary>The transaction over several shards that has made this revision, if any.</summary>
    [Id(2)]
    internal TransactionPart? Transaction { get; init; }
}
