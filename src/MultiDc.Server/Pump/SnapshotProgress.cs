using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>How much a follower has confirmed of a snapshot. Its stream writes it, and the pump reads it.</summary>
/// <param name="index">The snapshot's last index.</param>
internal sealed class SnapshotProgress(LogIndex index)
{
    private long bytes;
    private long contentBytes;
    private long? shardBytes;

    public LogIndex Index => index;

    /// <summary>The bytes of the rows.</summary>
    public long Bytes => Volatile.Read(ref bytes);

    public void Add(IReadOnlyList<SnapshotRow> rows)
    {
        var (all, content, prefix) = (0L, 0L, StateRows.EntryKey([]));
        foreach (var (key, value) in rows)
        {
            all += key.Length + value.Length;
            content += key.Span.StartsWith(prefix.Span) ? key.Length - prefix.Length + StateRows.DecodeHead(value.Span).ValueBytes : 0;
        }

        Interlocked.Add(ref contentBytes, content);
        Interlocked.Add(ref bytes, all);
    }

    /// <summary>Notes what has arrived of a snapshot that an earlier leader sends.</summary>
    public void Reach(long arrivedBytes) => bytes = contentBytes = Math.Max(bytes, arrivedBytes);

    /// <summary>Estimates the bytes of the other rows. Null while the size is not known.</summary>
    /// <param name="size">See <see cref="StateSize.Bytes"/>. The first one counts, because later writes are not in the snapshot.</param>
    public long? EstimateLeft(long? size)
    {
        shardBytes ??= size;
        var content = Volatile.Read(ref contentBytes);
        return shardBytes is { } total ? (long)(Math.Max(0, total - content) * (content > 0 ? Bytes / (double)content : 1)) : null;
    }
}
