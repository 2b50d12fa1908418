namespace MultiDc.Server.Transactions;

/// <summary>Bounds the requests that the replicas of a silo coordinate, or keep waiting. Any thread may use it.</summary>
internal sealed class TransactionBudget(long maxBytes = TransactionBudget.DefaultMaxBytes)
{
    public const int DefaultMaxBytes = 32 * 1024 * 1024;

    // Tasks, timers and the request's own objects.
    private const int OverheadBytes = 4096;

    private long bytes;

    public long MaxBytes => maxBytes;

    /// <summary>Counts a request with so many bytes of keys and values. False if there is no room for it.</summary>
    public bool TryAdd(long requestBytes)
    {
        if (Interlocked.Add(ref bytes, requestBytes + OverheadBytes) <= maxBytes)
        {
            return true;
        }

        Remove(requestBytes);
        return false;
    }

    public void Remove(long requestBytes) => Interlocked.Add(ref bytes, -(requestBytes + OverheadBytes));
}
