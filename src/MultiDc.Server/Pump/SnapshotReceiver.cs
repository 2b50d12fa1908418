using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Puts the chunks of one snapshot together, in order (dissertation §5). Chunks may be lost, repeated or late, and may belong to an earlier
/// snapshot. So only chunks of the current snapshot count. Only a newer snapshot replaces the current one.
/// </summary>
internal sealed class SnapshotReceiver(IReplicaState state)
{
    private SnapshotRequest? underWay;
    private SnapshotRequest? completed;
    private IStagedSnapshot? staged;
    private int nextNumber;

    /// <summary>The bytes that have arrived of the snapshot that is being put together. Zero if there is none.</summary>
    public long Bytes { get; private set; }

    /// <summary>The snapshot that is being put together. Null if there is none.</summary>
    public SnapshotRequest? UnderWay => underWay;

    /// <summary>The keys and values that have arrived of the latest snapshot.</summary>
    public ShardSize Size { get; private set; }

    /// <summary>True if a snapshot is the current one, or the last that was complete.</summary>
    public bool Knows(SnapshotRequest of) => of == underWay || of == completed;

    /// <summary>True if a chunk belongs to the current snapshot, and earlier chunks are still missing.</summary>
    public bool IsEarly(SnapshotRequest of, SnapshotChunk chunk) => of == underWay && chunk.Number > nextNumber;

    /// <summary>Forgets the snapshot that is being put together.</summary>
    public void Forget() => (staged, underWay, Bytes) = (null, null, 0);

    /// <summary>Takes a chunk.</summary>
    /// <returns>The answer to its sender, and the staged snapshot when this was the last chunk.</returns>
    public async ValueTask<(SnapshotChunkReply Reply, IStagedSnapshot? Complete)> TakeAsync(SnapshotRequest of, SnapshotChunk chunk)
    {
        if (of == completed)
        {
            // The answer to its last chunk was lost.
            return (new(true, chunk.Number + 1), null);
        }

        if (of != underWay)
        {
            if (chunk.Number != 0 || !IsNewer(of))
            {
                return (new(false), null);
            }

            staged = await state.StageAsync(of.Snapshot);
            (underWay, completed, nextNumber, Bytes) = (of, null, 0, 0);
        }

        if (chunk.Number != nextNumber)
        {
            return (new(chunk.Number < nextNumber, nextNumber), null);
        }

        await staged!.AddAsync([.. chunk.Rows.Select(static row => row.ToStateRow())]);
        nextNumber++;
        Size = chunk.Rows.Aggregate(chunk.Number == 0 ? default : Size, static (sum, row) => sum + StateRows.SizeOf(row.ToStateRow()));
        Bytes += chunk.Rows.Sum(static row => (long)row.Key.Length + row.Value.Length);
        if (!chunk.IsLast)
        {
            return (new(true, nextNumber), null);
        }

        var complete = staged;
        (staged, underWay, completed, Bytes) = (null, null, of, 0);
        return (new(true, nextNumber), complete);
    }

    // A later snapshot of the same leader includes more entries. A snapshot of a later leader replaces all of earlier leaders.
    private bool IsNewer(SnapshotRequest of) =>
        underWay is null || of.Term > underWay.Term || (of.Term == underWay.Term && of.Snapshot.LastIncluded.Index > underWay.Snapshot.LastIncluded.Index);
}
