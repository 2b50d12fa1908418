using MultiDc.Server.Basics;

namespace MultiDc.Server.StateMachine;

/// <summary>Passes older changes from one replica's history to another's, newest page first.</summary>
internal sealed partial class ChangeHistory
{
    private int? runningFetch;

    /// <summary>
    /// The number of the fetch that extends this history into the past. Null if none does. An eviction ends the fetch, because it shows
    /// that there is no room for older changes.
    /// </summary>
    public int? RunningFetch
    {
        get
        {
            lock (gate)
            {
                return runningFetch;
            }
        }
    }

    /// <summary>Ends a fetch, unless a snapshot has started another one.</summary>
    public void EndFetch(int number)
    {
        lock (gate)
        {
            if (runningFetch == number)
            {
                runningFetch = null;
            }
        }
    }

    /// <summary>Returns the page that ends at a revision. Null if this replica has not applied that revision yet.</summary>
    /// <param name="last">The revision.</param>
    /// <param name="maxBytes">The greatest size of the page.</param>
    /// <param name="nextPageBytes">The approximate size to propose for the page before it.</param>
    public OlderChanges? ReadOlder(Revision last, int maxBytes, int nextPageBytes)
    {
        lock (gate)
        {
            if (last.Value <= compactedTo.Value)
            {
                return OlderChanges.None;
            }

            if (upTo.Value < last.Value)
            {
                return null;
            }

            var page = ReadBackFrom(last, maxBytes);
            return new(page, MeasurePage(page.After, nextPageBytes));
        }
    }

    /// <summary>
    /// Adds a page of older changes. The memory limits then apply as they do to new changes, so the oldest may be evicted at once.
    /// </summary>
    /// <param name="fetchNumber">The fetch. If it has ended, the page is ignored.</param>
    /// <param name="page">The page.</param>
    /// <param name="last">The revision at which it ends. Unless that is <see cref="CompactedTo"/>, the page is ignored.</param>
    public void Prepend(int fetchNumber, RecentChanges page, Revision last)
    {
        var changes = ChangesOf(page).ConvertAll(WithOwnMemory);
        lock (gate)
        {
            if (runningFetch != fetchNumber || last != compactedTo)
            {
                return;
            }

            if (count + changes.Count > ring.Length)
            {
                MoveToRingOf((int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)Math.Max(16, count + changes.Count)));
            }

            for (var i = changes.Count - 1; i >= 0; i--)
            {
                first = (first - 1) & (ring.Length - 1);
                ring[first] = changes[i];
            }

            // A page does not tell which deletes were requested, so deletesAfter stays.
            if (page.TellsTransactions && transactionsAfter == compactedTo)
            {
                transactionsAfter = page.After;
            }

            count += changes.Count;
            compactedTo = page.After;
            Resize(changes.Sum(static change => (long)change.SizeBytes));
            EvictUntil(options.MaxBytes);
        }

        budget?.Trim();
    }

    // Within one process, a page shares the arrays of its sender's log, which the budget would not count.
    private static Change WithOwnMemory(Change change) => change with
    {
        Key = OwnMemoryOf(change.Key),
        Value = change.Value is { } value ? OwnMemoryOf(value) : (ReadOnlyMemory<byte>?)null,
    };

    private static ReadOnlyMemory<byte> OwnMemoryOf(ReadOnlyMemory<byte> part) =>
        ArrayOf(part)?.Length == part.Length ? part : part.ToArray();

    // The page has at least one whole revision, however large that is.
    private int MeasurePage(Revision last, int aboutBytes)
    {
        var total = 0L;
        for (var i = IndexAfter(last) - 1; i >= 0; i--)
        {
            total += At(i).ToldBytes;
            if (total >= aboutBytes && i > 0 && At(i - 1).Revision != At(i).Revision)
            {
                break;
            }
        }

        return (int)Math.Min(total, int.MaxValue);
    }

    private bool MayFetch(WatchFilter filter)
    {
        if (runningFetch is null || filter.OnlyDeletes)
        {
            return false;
        }

        return !filter.TellsTransactions || transactionsAfter == compactedTo;
    }
}
