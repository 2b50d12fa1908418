namespace MultiDc.Server.StateMachine;

/// <summary>
/// The memory limit for the change histories of all replicas on a silo. Beyond it, the largest history forgets its oldest changes. So a
/// busy shard takes nothing from small ones.
/// </summary>
internal sealed class HistoryBudget(long maxBytes)
{
    // The newest revisions of all histories may take this much more. Small ones always stay.
    private const long MaxNewestBytes = 16 * 1024 * 1024;
    private const long SmallBytes = 4096;

    private readonly Lock trimming = new();
    private readonly List<ChangeHistory> histories = [];
    private long totalBytes;
    private long additions;

    public long TotalBytes => Interlocked.Read(ref totalBytes);

    public void Join(ChangeHistory history)
    {
        lock (trimming)
        {
            histories.Add(history);
        }
    }

    public void Leave(ChangeHistory history)
    {
        lock (trimming)
        {
            histories.Remove(history);
        }
    }

    /// <summary>Notes that a history has grown or shrunk. Called under its lock, unlike <see cref="Trim"/>.</summary>
    public void Count(long bytes) => Interlocked.Add(ref totalBytes, bytes);

    /// <summary>Numbers the additions to all histories.</summary>
    public long NextAddition() => Interlocked.Increment(ref additions);

    /// <summary>Makes room if the limit is exceeded. It frees an eighth more than necessary, so that not every change needs this.</summary>
    public void Trim()
    {
        if (TotalBytes <= maxBytes)
        {
            return;
        }

        lock (trimming)
        {
            while (TotalBytes is var total && total > maxBytes)
            {
                // Every history keeps its newest revision. If it has nothing else, the next largest history must shrink.
                if (!histories.OrderByDescending(static history => history.Bytes)
                    .Any(history => history.Evict(Math.Min(total - maxBytes + (maxBytes / 8), Math.Max(1, history.Bytes / 2)))))
                {
                    ForgetNewestRevisions();
                    return;
                }
            }
        }
    }

    // Many shards with one large value each. The watchers of the shard that was written longest ago have had the most time to read it.
    private void ForgetNewestRevisions()
    {
        if (TotalBytes <= maxBytes + MaxNewestBytes)
        {
            return;
        }

        foreach (var history in histories.Where(static history => history.Bytes > SmallBytes).OrderBy(static history => history.AddedAt))
        {
            history.EvictAll();
            if (TotalBytes <= Math.Max(maxBytes - (maxBytes / 8), MaxNewestBytes / 2))
            {
                return;
            }
        }
    }
}
