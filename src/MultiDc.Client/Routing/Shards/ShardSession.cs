namespace MultiDc.Routing.Shards;

/// <summary>
/// A session of this process with one shard, and the number of its last write. A session can have only one write in progress, so concurrent
/// writes need different sessions. Later writes use them again.
/// </summary>
internal sealed class ShardSession
{
    private ulong lastSequence;

    /// <summary>The session's id. Null before it is opened, and after it has expired.</summary>
    public SessionId? Id { get; private set; }

    /// <summary>Proves that it is this process's session. Null if nobody asks for that.</summary>
    public byte[]? Proof { get; private set; }

    /// <summary>Begins anew under the id that the shard has given.</summary>
    public void Open(SessionId id, byte[]? proof)
    {
        (Id, Proof) = (id, proof);
        lastSequence = 0;
    }

    /// <summary>Notes that the shard no longer knows the session.</summary>
    public void Forget() => Id = null;

    /// <summary>The number for the next write.</summary>
    public SessionSequence NextSequence() => new(++lastSequence);
}
