namespace MultiDc.Client.Following;

/// <summary>
/// A client that can update a copy of a prefix on demand. Unlike a watch, this sends nothing between two calls, so idle shards stay silent.
/// An application's own wrapper does not offer it, because the changes would bypass the wrapper.
/// </summary>
internal interface IChangeSource
{
    /// <summary>Returns the changes after a token. They include every write that was acknowledged before the call.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="prefix">The prefix of the keys.</param>
    /// <param name="after">The token of the previous result. Null in the first call.</param>
    /// <param name="maxEvents">More changes than this count as a gap.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    Task<PrefixChanges> ReadChangesAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, WatchToken? after, int maxEvents, CancellationToken cancellationToken);
}

/// <summary>The changes of a prefix, or why they are not known. After a gap, the caller must scan the keys again.</summary>
/// <param name="Token">Where the next call continues. It also suits a linearizable scan that begins later. Null if there is none.</param>
/// <param name="Events">The changes. Those of one key are in order.</param>
/// <param name="Gap">Why the changes are not known. Null if they are.</param>
internal sealed record PrefixChanges(WatchToken? Token, IReadOnlyList<WatchEvent> Events, string? Gap)
{
    public static PrefixChanges OfGap(string reason, WatchToken? token = null) => new(token, [], reason);
}
