using MultiDc.Routing.Bulk;
using MultiDc.Storage;

namespace MultiDc.Server.Basics;

/// <summary>A part of a snapshot on its way to a follower.</summary>
/// <param name="Frame">The sender, and the <see cref="SnapshotRequest"/> of the snapshot. Every chunk has them.</param>
/// <param name="Number">Its number, from 0. A receiver takes chunks in this order, and answers which one it needs next.</param>
/// <param name="IsLast">Whether the snapshot is complete with this chunk.</param>
/// <param name="Rows">State rows, keys ascending over all chunks.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SnapshotChunk")]
internal sealed record SnapshotChunk(
    [property: Id(0)] ReplicaFrame Frame, [property: Id(1)] int Number, [property: Id(2)] bool IsLast,
    [property: Id(3)] IReadOnlyList<SnapshotRow> Rows) : ICopyRequest
{
    /// <summary>True if the sender can wait while the receiver gets a snapshot from an earlier leader.</summary>
    [Id(4)]
    public bool MayWait { get; init; }

    /// <summary>Only in the last chunk. Null if the sender remembers none.</summary>
    [Id(5)]
    public RecentChanges? Changes { get; init; }

    public CallLoad Weigh() => new(
        CallKind.Copy, Rows.Sum(static row => (long)row.Key.Length + row.Value.Length) + (Changes?.CountBytes() ?? 0),
        TimeSpan.FromMinutes(1));
}

/// <summary>A row of the state.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Value">Its value.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SnapshotRow")]
internal readonly record struct SnapshotRow([property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] ReadOnlyMemory<byte> Value)
{
    public StateRow ToStateRow() => new(Key, Value);
}

/// <summary>The receiver's answer.</summary>
/// <param name="Accepted">True if the receiver has the chunk, from this call or an earlier one.</param>
/// <param name="NextNumber">The chunk of this snapshot that the receiver needs next. -1 if it does not want the snapshot.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SnapshotChunkReply")]
internal sealed record SnapshotChunkReply([property: Id(0)] bool Accepted, [property: Id(1)] int NextNumber = -1)
{
    /// <summary>
    /// The last index of the snapshot that the receiver gets from an earlier leader. It needs the log after that. Null: it gets none.
    /// </summary>
    [Id(2)]
    public ulong? Awaited { get; init; }

    /// <summary>How much has arrived of that snapshot.</summary>
    [Id(3)]
    public long ArrivedBytes { get; init; }
}
