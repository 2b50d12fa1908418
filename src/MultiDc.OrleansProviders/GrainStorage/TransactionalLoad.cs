namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>One load of a transactional state, and the writes that follow from it. Only its activation's scheduler uses it.</summary>
internal sealed class TransactionalLoad(StateHolds holds, string key)
{
    private StateETag etag;
    private Task running = Task.CompletedTask;
    private long renewedAt = holds.Time.GetTimestamp();
    private long lastApplied;

    public StateHolds Holds => holds;

    public string Key => key;

    /// <summary>The number of writes that have begun. The load is the first.</summary>
    public long Writes { get; private set; }

    public bool IsHeld => holds.Time.GetElapsedTime(renewedAt) < StateHolds.Length;

    /// <summary>Runs a write that renews the hold. Orleans makes one at a time.</summary>
    public Task<StateETag> WriteAsync(Func<Task<StateETag>> write)
    {
        var task = RunAsync(++Writes, holds.Time.GetTimestamp());
        running = task;
        return task;

        async Task<StateETag> RunAsync(long number, long began)
        {
            etag = await write();
            (lastApplied, renewedAt) = (number, began);
            return etag;
        }
    }

    /// <summary>True if nobody else had loaded the state when <see cref="Writes"/> had this value.</summary>
    public async Task<bool> WasLatestAsync(long writes)
    {
        if (lastApplied > writes)
        {
            return true;
        }

        // The revision may be that of an own write whose answer is on the way. If that write fails, Orleans gets the exception.
        var stored = await holds.ReadRevisionAsync(key);
        if (stored > etag.Revision)
        {
            await Task.WhenAny(running);
        }

        return stored <= etag.Revision;
    }

    public Task ReleaseAsync(CancellationToken cancellationToken) =>
        lastApplied > 0 && IsHeld ? holds.ReleaseAsync(key, etag, cancellationToken) : Task.CompletedTask;
}
