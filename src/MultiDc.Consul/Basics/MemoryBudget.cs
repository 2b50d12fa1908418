namespace MultiDc.Consul.Basics;

/// <summary>Bounds the bytes that all running requests hold together: their bodies, and the entries of their lists.</summary>
internal sealed class MemoryBudget(long mostBytes)
{
    private long takenBytes;

    public long MostBytes => mostBytes;

    public long TakenBytes => Volatile.Read(ref takenBytes);

    /// <summary>An eighth of the process's memory, because an answer in JSON needs about twice as much again.</summary>
    public static MemoryBudget OfProcess() => new(Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8, 4L << 20, 256L << 20));

    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref takenBytes, bytes) <= mostBytes)
        {
            return true;
        }

        Return(bytes);
        return false;
    }

    public void Return(long bytes) => Interlocked.Add(ref takenBytes, -bytes);
}

/// <summary>What one request has taken of a <see cref="MemoryBudget"/>.</summary>
internal sealed class MemoryShare(MemoryBudget budget)
{
    private const int EntryOverheadBytes = 256;

    private Action? release;

    public long TakenBytes { get; private set; }

    public static long BytesOf(KeyValueEntry entry) => entry.Key.Length + entry.Value.Length + EntryOverheadBytes;

    /// <summary>Notes how to let go of what the request shares with others. <see cref="KeepOnly"/> does that.</summary>
    public void Hold(Action release) => this.release += release;

    /// <summary>Pays for an entry, and returns it.</summary>
    public KeyValueEntry Take(KeyValueEntry entry)
    {
        Take(BytesOf(entry));
        return entry;
    }

    public void Take(long bytes)
    {
        if (!budget.TryTake(bytes))
        {
            throw TakenBytes + bytes > budget.MostBytes
                ? RefusedException.TooLarge($"the answer would have more than {budget.MostBytes >> 20} MiB. Ask for a longer prefix")
                : RefusedException.Failed($"overloaded: running requests hold {budget.MostBytes >> 20} MiB. Try again");
        }

        TakenBytes += bytes;
    }

    public void KeepOnly(long bytes)
    {
        budget.Return(TakenBytes - bytes);
        TakenBytes = bytes;
        Interlocked.Exchange(ref release, null)?.Invoke();
    }
}
