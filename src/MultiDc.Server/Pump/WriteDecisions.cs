namespace MultiDc.Server.Pump;

/// <summary>The results of writes that are returned together. For each write, only the first result counts.</summary>
internal sealed class WriteDecisions
{
    private readonly WriteResult?[] results;
    private readonly TaskCompletionSource all = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int open;

    /// <param name="count">The number of writes, at least one.</param>
    public WriteDecisions(int count)
    {
        results = new WriteResult?[count];
        open = count;
    }

    /// <summary>Completed when all are decided.</summary>
    public Task All => all.Task;

    /// <summary>The result of a write. Null if it is not decided yet.</summary>
    public WriteResult? Of(int write) => Volatile.Read(ref results[write]);

    /// <summary>Decides a write.</summary>
    public void Decide(int write, WriteResult result)
    {
        if (Interlocked.CompareExchange(ref results[write], result, null) is null && Interlocked.Decrement(ref open) == 0)
        {
            all.TrySetResult();
        }
    }
}
