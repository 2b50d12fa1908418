namespace MultiDc.Server.Pump;

/// <summary>
/// How many bytes of a snapshot may be sent and not answered yet. Every answer adds a chunk. But if answers take much longer than the
/// quickest one, the chunks wait in some queue, and other messages of replicas wait behind them. Then the window shrinks.
/// </summary>
/// <param name="chunkBytes">The size of a chunk.</param>
/// <param name="maxChunks">The size of the largest window, in chunks.</param>
/// <param name="maxWait">By how much an answer may take longer than the quickest one.</param>
internal sealed class SnapshotWindow(int chunkBytes, int maxChunks, TimeSpan maxWait)
{
    /// <summary>Slow answers make the window no smaller than this. On a busy machine, they say little about the network.</summary>
    public const int FewChunks = 4;

    private readonly long few = (long)chunkBytes * Math.Min(FewChunks, maxChunks);
    private readonly long most = (long)chunkBytes * maxChunks;
    private TimeSpan quickest = TimeSpan.MaxValue;
    private long bytes;

    /// <summary>Whether another chunk may leave. One may in any case.</summary>
    public bool HasRoom(long unansweredBytes) => unansweredBytes == 0 || unansweredBytes < bytes;

    /// <summary>A chunk was taken. Within a round trip the window doubles, or halves.</summary>
    public void Taken(TimeSpan after)
    {
        quickest = after < quickest ? after : quickest;
        bytes = bytes < few || after - quickest <= maxWait ? Math.Min(most, bytes + chunkBytes) : Math.Max(few, bytes - (chunkBytes / 2));
    }

    /// <summary>A chunk was lost, or came before the one that its receiver waited for.</summary>
    public void Lost() => bytes /= 2;
}
