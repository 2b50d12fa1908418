namespace MultiDc.Server.Access.Gateway;

/// <summary>Bounds the memory of the large messages that a gateway is receiving. One message may be larger than the whole budget.</summary>
internal sealed class ReceiveBudget(long maxBytes, TimeProvider time)
{
    /// <summary>Smaller messages need no share, so that pings and heartbeats never wait.</summary>
    public const int FreeBytes = 64 * 1024;

    /// <summary>A message that takes longer to arrive loses its connection, but only if another one needs its share.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(5);

    private readonly Lock gate = new();
    private readonly List<Share> oldestFirst = [];
    private long takenBytes;

    /// <summary>Waits until there is room for a message.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="abort">Ends its connection.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The share, which is returned by disposing of it.</returns>
    public async ValueTask<IDisposable> TakeAsync(long bytes, Action abort, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (TryTake(bytes, abort) is { } share)
            {
                return share;
            }

            if (RemoveOverdue() is { } overdue)
            {
                overdue.Abort();
            }
            else
            {
                await Task.Delay(RetryPause, time, cancellationToken);
            }
        }
    }

    private Share? TryTake(long bytes, Action abort)
    {
        lock (gate)
        {
            if (takenBytes >= maxBytes)
            {
                return null;
            }

            takenBytes += bytes;
            oldestFirst.Add(new(this, bytes, time.GetTimestamp(), abort));
            return oldestFirst[^1];
        }
    }

    private Share? RemoveOverdue()
    {
        lock (gate)
        {
            if (oldestFirst is not [var oldest, ..] || time.GetElapsedTime(oldest.TakenAt) < Patience)
            {
                return null;
            }

            Return(oldest);
            return oldest;
        }
    }

    private void Return(Share share)
    {
        lock (gate)
        {
            takenBytes -= oldestFirst.Remove(share) ? share.Bytes : 0;
        }
    }

    private sealed class Share(ReceiveBudget budget, long bytes, long takenAt, Action abort) : IDisposable
    {
        public long Bytes => bytes;

        public long TakenAt => takenAt;

        public Action Abort => abort;

        public void Dispose() => budget.Return(this);
    }
}
