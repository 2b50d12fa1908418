namespace MultiDc.Client;

/// <summary>The result of <see cref="IMultiDcClient.FindCutAsync"/>.</summary>
/// <param name="Revisions">For each keyspace, in the order of the call, the revisions of its shards. Empty if there is no cut.</param>
/// <param name="At">The moment at which the keys were as at these revisions, by the client's clock.</param>
/// <param name="Rejection">Why there is no cut. Null if there is one.</param>
public sealed record KeyspaceCut(IReadOnlyList<WatchToken> Revisions, DateTimeOffset At, ReadRejected? Rejection = null)
{
    /// <summary>For each keyspace, the revisions after which no key changed before the cut. Null: only the cut itself is known.</summary>
    internal IReadOnlyList<WatchToken>? LastChanges { get; init; }

    internal static KeyspaceCut Refused(RejectionReason reason, string detail) => new([], default, new(reason, detail));
}
