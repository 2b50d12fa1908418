namespace MultiDc.Server.StateMachine;

/// <summary>
/// Finds the waiting watchers of a changed key. That takes one lookup for the key and one for each length of a watched prefix, however many
/// watchers there are. Not safe for concurrent use.
/// </summary>
internal sealed class WaiterIndex
{
    private readonly Dictionary<ReadOnlyMemory<byte>, HashSet<HistoryWaiter>> byKey = new(ByteMemoryComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, HashSet<HistoryWaiter>> byPrefix = new(ByteMemoryComparer.Instance);
    private readonly Dictionary<int, int> prefixesOfLength = [];

    /// <summary>The number of keys and prefixes.</summary>
    public int Count => byKey.Count + byPrefix.Count;

    /// <summary>For tests: the lookups and comparisons that changes have caused.</summary>
    public long Steps { get; private set; }

    public void Add(HistoryWaiter waiter)
    {
        var bytes = waiter.Filter.Bytes;
        if (TableOf(waiter).TryGetValue(bytes, out var others))
        {
            others.Add(waiter);
            return;
        }

        TableOf(waiter).Add(bytes, [waiter]);
        if (waiter.Filter.IsPrefix)
        {
            prefixesOfLength[bytes.Length] = prefixesOfLength.GetValueOrDefault(bytes.Length) + 1;
        }
    }

    /// <summary>Call it for every waiter, even for one that was taken.</summary>
    public void Remove(HistoryWaiter waiter)
    {
        var bytes = waiter.Filter.Bytes;
        if (!TableOf(waiter).TryGetValue(bytes, out var others))
        {
            return;
        }

        others.Remove(waiter);
        if (others.Count > 0)
        {
            return;
        }

        TableOf(waiter).Remove(bytes);
        if (waiter.Filter.IsPrefix && --prefixesOfLength[bytes.Length] == 0)
        {
            prefixesOfLength.Remove(bytes.Length);
        }
    }

    /// <summary>Moves the watchers that wait for this change to the list, so that later changes do not find them again.</summary>
    public void Take(in Change change, List<HistoryWaiter> taken)
    {
        Take(byKey.GetValueOrDefault(change.Key), change, taken);
        foreach (var length in prefixesOfLength.Keys)
        {
            if (length <= change.Key.Length)
            {
                Take(byPrefix.GetValueOrDefault(change.Key[..length]), change, taken);
            }
        }
    }

    public HistoryWaiter[] All() => [.. byPrefix.Values.Concat(byKey.Values).SelectMany(static waiters => waiters)];

    private void Take(HashSet<HistoryWaiter>? waiters, in Change change, List<HistoryWaiter> taken)
    {
        Steps += 1 + (waiters?.Count ?? 0);
        if (waiters is null)
        {
            return;
        }

        foreach (var waiter in waiters)
        {
            if (change.Revision.Value > waiter.After.Value && change.IsFor(waiter.Filter))
            {
                waiters.Remove(waiter);
                waiter.UnchangedUpTo ??= new(change.Revision.Value - 1);
                taken.Add(waiter);
            }
        }
    }

    private Dictionary<ReadOnlyMemory<byte>, HashSet<HistoryWaiter>> TableOf(HistoryWaiter waiter) =>
        waiter.Filter.IsPrefix ? byPrefix : byKey;
}
