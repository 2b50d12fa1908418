namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Limits the memory that all streams of a provider use for one purpose in this process.</summary>
internal sealed class ByteBudget(string name, long limit)
{
    private long used;

    public string Name => name;

    public long Used => Volatile.Read(ref used);

    public bool HasRoom => Used < limit;

    public string Refusal => $"the process's buffer for {name} events is full ({limit} bytes)";

    /// <summary>Succeeds while any room is left, so that small requests cannot starve large ones.</summary>
    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref used, bytes) - bytes < limit)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    public void Take(long bytes) => Interlocked.Add(ref used, bytes);

    public void Release(long bytes) => Interlocked.Add(ref used, -bytes);
}
