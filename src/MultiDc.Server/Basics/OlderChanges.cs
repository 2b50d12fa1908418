using MultiDc.Routing.Bulk;

namespace MultiDc.Server.Basics;

/// <summary>Asks another replica for a page of the watch history that the sender lacks.</summary>
/// <param name="Frame">Identifies the sender. It has no messages.</param>
/// <param name="UpTo">The page must end exactly at this revision.</param>
/// <param name="MaxBytes">The greatest size of the page.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.OlderChangesRequest")]
internal sealed record OlderChangesRequest(
    [property: Id(0)] ReplicaFrame Frame, [property: Id(1)] Revision UpTo, [property: Id(2)] int MaxBytes) : ICopyRequest
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public CallLoad Weigh() => new(CallKind.Copy, 0, Timeout) { ReplyBytes = MaxBytes };
}

/// <summary>The answer to an <see cref="OlderChangesRequest"/>.</summary>
/// <param name="Page">The whole revisions that fit, which may be none. Null if the replica's history does not go back that far.</param>
/// <param name="NextBytes">The size to request for the page before this one. Zero if the replica has nothing older.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.OlderChanges")]
internal sealed record OlderChanges([property: Id(0)] RecentChanges? Page, [property: Id(1)] int NextBytes)
{
    public static OlderChanges None { get; } = new(null, 0);
}
