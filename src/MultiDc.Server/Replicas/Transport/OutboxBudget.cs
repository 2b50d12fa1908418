using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// The memory for frames to one datacenter that wait or are not confirmed. All outboxes of the datacenter share it. If there are several,
/// each takes no more than it leaves free. So the outboxes of a stuck silo leave room for those of other silos.
/// </summary>
/// <param name="maxBytes">The size.</param>
/// <param name="outboxes">The number of outboxes.</param>
internal sealed class OutboxBudget(long maxBytes, int outboxes)
{
    private long takenBytes;
    private int outboxCount = outboxes;

    /// <summary>An outbox asks for a confirmation at the latest after so many bytes. Otherwise idle ones could keep all memory.</summary>
    public long ConfirmAfterBytes => maxBytes / (4 * Volatile.Read(ref outboxCount));

    public static int BytesOf(ReplicaFrame frame) => OutboxOptions.FrameOverheadBytes + frame.Messages.Length;

    /// <summary>Takes memory for a frame. False if the frame must be dropped.</summary>
    /// <param name="bytes">The size of the frame.</param>
    /// <param name="ownBytes">What the outbox has taken before, and not returned.</param>
    public bool TryTake(long bytes, long ownBytes) => TryTake(bytes, ownBytes, maxBytes);

    /// <summary>Takes memory for a bulk append, but leaves some for heartbeats and small appends.</summary>
    public bool TryTakeForBulk(long bytes, long ownBytes) => TryTake(bytes, ownBytes, maxBytes - (maxBytes / 8));

    /// <summary>Shares the memory with further outboxes.</summary>
    public void AddOutboxes(int count) => Interlocked.Add(ref outboxCount, count);

    public void Return(long bytes) => Interlocked.Add(ref takenBytes, -bytes);

    private bool TryTake(long bytes, long ownBytes, long limit)
    {
        if (Interlocked.Add(ref takenBytes, bytes) + (Volatile.Read(ref outboxCount) > 1 ? ownBytes : 0) <= limit)
        {
            return true;
        }

        Return(bytes);
        return false;
    }
}
