namespace MultiDc.Routing.Bulk;

/// <summary>Counts the unanswered calls of one kind to one keyspace, and decides which of them are bulk data.</summary>
internal sealed class CallTraffic
{
    private readonly Lock gate = new();
    private long lightBytes;
    private long allBytes;
    private long? replyBytes;

    /// <summary>Held by the one call that may wait at the <see cref="CallWindow"/>, so that keyspaces take turns there.</summary>
    public SemaphoreSlim Turn { get; } = new(1);

    /// <summary>Chooses the connection for a call. Pass the result to <see cref="End"/>.</summary>
    /// <param name="load">The call.</param>
    /// <param name="limit">See <see cref="BulkLimits.LightBytes"/>.</param>
    public CountedCall Begin(CallLoad load, long limit)
    {
        lock (gate)
        {
            var bytes = load.RequestBytes + (load.HasPriority ? 0 : (replyBytes * load.Count) ?? load.ReplyBytes);
            var call = new CountedCall(bytes, IsBulk(load, bytes, limit));
            allBytes += bytes;
            lightBytes += call.IsBulk ? 0 : bytes;
            return call;
        }
    }

    /// <summary>Ends a call. The size of its reply, for each of its requests, predicts the next ones.</summary>
    public void End(CountedCall call, long? bytesOfReply)
    {
        lock (gate)
        {
            allBytes -= call.Bytes;
            lightBytes -= call.IsBulk ? 0 : call.Bytes;
            if (bytesOfReply is { } bytes)
            {
                // The last page of one shard is short, while other shards still have full ones.
                replyBytes = Math.Max(bytes, replyBytes.GetValueOrDefault() / 4);
            }
        }
    }

    private bool IsBulk(CallLoad load, long bytes, long limit)
    {
        // A lease renewal must not wait because other small requests share its call.
        if (load is { HasPriority: true, Count: > 1 })
        {
            return false;
        }

        // An unanswered watch usually waits for a change, and not for the network.
        if (load.HasPriority || load.Kind == CallKind.Watch)
        {
            return bytes > limit;
        }

        // Small calls pass the large ones of their keyspace, until they are too many themselves.
        return bytes + (bytes <= 2 * BulkWindow.MinPieceBytes ? lightBytes : allBytes) > limit;
    }
}

/// <summary>An unanswered call.</summary>
/// <param name="Bytes">The size of its request and its expected reply.</param>
/// <param name="IsBulk">Whether it uses the bulk connection.</param>
internal readonly record struct CountedCall(long Bytes, bool IsBulk);
