using MultiDc.Grains;
using MultiDc.Server.Basics;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The recent changes of one replica's state, in memory, for watches. It goes back as far as there is room. All replicas apply the same
/// entries, so all report the same changes for the revisions that they remember, and a replica that is opened or installs a snapshot can
/// fetch the older changes from the others. The pump adds changes, and watchers read from any thread.
/// </summary>
internal sealed partial class ChangeHistory
{
    // The number of changes that are read at a time under the lock, which the pump needs too.
    private const int MaxScanned = 2048;

    private readonly Lock gate = new();
    private readonly ChangeHistoryOptions options;
    private readonly HistoryBudget? budget;
    private readonly ReplicaMetrics? metrics;

    // A ring: the oldest change is at "first", and its length is a power of two.
    private Change[] ring = [];
    private int first;
    private int count;
    private long bytes;
    private Revision upTo;
    private Revision compactedTo;
    private bool isClosed;

    // Parts of transactions are known after this revision.
    private Revision transactionsAfter;

    // The changes that come with a snapshot do not tell which deletes were requested.
    private Revision deletesAfter;

    public ChangeHistory(ChangeHistoryOptions? options = null, HistoryBudget? budget = null, ReplicaMetrics? metrics = null)
    {
        this.options = options ?? new();
        this.budget = budget;
        this.metrics = metrics;
        budget?.Join(this);
    }

    /// <summary>The approximate memory that it uses.</summary>
    public long Bytes => Interlocked.Read(ref bytes);

    /// <summary>Greater for a history of the silo whose newest change came later.</summary>
    public long AddedAt { get; private set; }

    /// <summary>The revision up to which changes were added.</summary>
    public Revision UpTo
    {
        get
        {
            lock (gate)
            {
                return upTo;
            }
        }
    }

    /// <summary>All changes after this revision are in memory.</summary>
    public Revision CompactedTo
    {
        get
        {
            lock (gate)
            {
                return compactedTo;
            }
        }
    }

    /// <summary>True if the replica has stopped, or will soon.</summary>
    public bool IsClosed
    {
        get
        {
            lock (gate)
            {
                return isClosed;
            }
        }
    }

    /// <summary>
    /// Resets the history, because the state was read from the store or replaced by a snapshot. Of the changes that led to it, only
    /// those that came with the snapshot are known. <paramref name="fetchNumber"/> becomes the <see cref="RunningFetch"/>.
    /// </summary>
    public void BeginAt(LogIndex applied, RecentChanges? recent = null, int? fetchNumber = null)
    {
        lock (gate)
        {
            Remove(count);
            runningFetch = fetchNumber;
            upTo = compactedTo = recent?.After ?? new(applied.Value);
            transactionsAfter = recent is { TellsTransactions: true } ? recent.After : new(applied.Value);
            deletesAfter = new(applied.Value);
            if (recent is not null)
            {
                AppendAll(ChangesOf(recent), applied);
            }
        }

        budget?.Trim();
        WakeAll();
    }

    /// <summary>
    /// Returns the last whole revisions up to a snapshot's index. Its receiver may soon be the only replica, while watchers are still a
    /// little behind. Null if the history does not cover the index.
    /// </summary>
    public RecentChanges? ReadRecent(LogIndex last, int maxBytes)
    {
        lock (gate)
        {
            if (last.Value <= compactedTo.Value || last.Value > upTo.Value)
            {
                return null;
            }

            return ReadBackFrom(new(last.Value), maxBytes);
        }
    }

    /// <summary>Adds the changes of all entries up to the index.</summary>
    public void Add(IReadOnlyList<Change> changes, LogIndex applied, IReadOnlyList<Change>? deletesOfAbsentKeys = null)
    {
        if (deletesOfAbsentKeys is { Count: > 0 })
        {
            // The sort is stable, so the change that names a transaction stays the last one of its revision.
            changes = [.. deletesOfAbsentKeys.Concat(changes).OrderBy(static change => change.Revision.Value)];
        }

        lock (gate)
        {
            AppendAll(changes, applied);
        }

        budget?.Trim();
        if (changes.Count > 0)
        {
            WakeThoseWhoWait();
        }
    }

    /// <summary>
    /// Forgets this many bytes of the oldest changes, but never the newest revision. False if there was nothing to forget.
    /// </summary>
    public bool Evict(long atLeast)
    {
        lock (gate)
        {
            return EvictUntil(bytes - atLeast);
        }
    }

    /// <summary>Forgets the changes up to a revision, even if it is the newest.</summary>
    public void EvictUpTo(Revision last)
    {
        lock (gate)
        {
            var evicted = IndexAfter(last);
            if (evicted > 0)
            {
                compactedTo = At(evicted - 1).Revision;
                runningFetch = null;
                Remove(evicted);
            }
        }
    }

    /// <summary>Forgets all changes, even the newest revision.</summary>
    public void EvictAll()
    {
        lock (gate)
        {
            compactedTo = count > 0 ? At(count - 1).Revision : compactedTo;
            runningFetch = null;
            Remove(count);
        }
    }

    /// <summary>
    /// Reads a page. It ends at the end of the history, or earlier between two revisions; see <see cref="HistoryPage.UpTo"/> and
    /// <see cref="HistoryPage.IsLast"/>. If the requested changes do not exist yet, the page is empty.
    /// </summary>
    public HistoryPage Read(WatchFilter filter, Revision after, int maxBytes)
    {
        List<Change>? found = null;
        HistoryPage page;
        lock (gate)
        {
            var oldest = Math.Max(compactedTo.Value, filter.TellsTransactions ? transactionsAfter.Value : 0);
            oldest = Math.Max(oldest, filter.OnlyDeletes ? deletesAfter.Value : 0);
            if (after.Value < oldest)
            {
                return new([], after, true, new(oldest)) { MayBeFetched = MayFetch(filter) };
            }

            if (after.Value >= upTo.Value)
            {
                return new([], after, true, null);
            }

            var (at, foundBytes) = (IndexAfter(after), 0L);
            var from = at;
            for (; at < count; at++)
            {
                ref readonly var change = ref At(at);
                if (at > from && (at - from >= MaxScanned || foundBytes >= maxBytes) && change.Revision != At(at - 1).Revision)
                {
                    break;
                }

                if (change.IsFor(filter) && (change.IsRequestedDelete || !filter.OnlyDeletes))
                {
                    var told = change.AsToldTo(filter);
                    (found ??= []).Add(told);
                    foundBytes += told.ToldBytes;
                }
                else if (change.Transaction is { } part && found?[^1].Revision == change.Revision)
                {
                    // Only the last change of a revision names its transaction.
                    found[^1] = found[^1] with { Transaction = part };
                }
            }

            page = at == count ? new([], upTo, true, null) : new([], At(at - 1).Revision, false, null);
        }

        if (filter.OnlyDeletes && page.IsLast && found?[^1].Revision != page.UpTo)
        {
            // A restore waits until its watch has passed its own writes. Clients return a revision without events immediately.
            return page with { Revisions = [.. Group(found ?? []), new(page.UpTo, [])] };
        }

        return found is null ? page : page with { Revisions = Group(found) };
    }

    /// <summary>
    /// Closes the history, because the replica will stop. Waiting watchers go to another replica, and no new ones are served.
    /// </summary>
    public void SendAway()
    {
        lock (gate)
        {
            isClosed = true;
        }

        WakeAll();
    }

    /// <summary>Clears the history, because the replica has stopped.</summary>
    public void Close()
    {
        if (Waiting > 0)
        {
            // Afterwards nobody could tell how far their keys have stayed unchanged.
            WakeMatching();
        }

        SendAway();
        lock (gate)
        {
            Remove(count);
            (ring, compactedTo) = ([], upTo);
            runningFetch = null;
        }

        budget?.Leave(this);
    }

    private static List<Change> ChangesOf(RecentChanges recent)
    {
        var changes = new List<Change>();
        foreach (var each in recent.Revisions)
        {
            changes.AddRange(each.Events.Select(told => Change.Of(each.Revision, told)));
            Change.Note(changes, each.Revision, each.Transaction);
        }

        return changes;
    }

    private RecentChanges ReadBackFrom(Revision last, int maxBytes)
    {
        var end = IndexAfter(last);
        var from = end;
        for (var left = maxBytes; from > 0 && At(from - 1).ToldBytes <= left; from--)
        {
            left -= At(from - 1).ToldBytes;
        }

        var after = from > 0 ? At(from - 1).Revision : compactedTo;
        from = IndexAfter(after);
        var recent = Enumerable.Range(from, end - from).Select(index => At(index)).Where(static one => !one.IsDeleteOfAbsentKey);
        return new(after, Group([.. recent]))
        {
            TellsTransactions = after.Value >= transactionsAfter.Value,
        };
    }

    private static List<WatchedRevision> Group(List<Change> changes)
    {
        var revisions = new List<WatchedRevision>();
        for (var i = 0; i < changes.Count;)
        {
            var next = i + 1;
            while (next < changes.Count && changes[next].Revision == changes[i].Revision)
            {
                next++;
            }

            var events = new WatchEvent[changes[i].Key.IsEmpty ? 0 : next - i];
            for (var j = i; j < i + events.Length; j++)
            {
                events[j - i] = changes[j].ToEvent();
            }

            revisions.Add(new(changes[i].Revision, events) { Transaction = changes[next - 1].Transaction });
            i = next;
        }

        return revisions;
    }

    private ref readonly Change At(int index) => ref ring[(first + index) & (ring.Length - 1)];

    // The first change after the revision.
    private int IndexAfter(Revision after)
    {
        var (low, high) = (0, count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = At(middle).Revision.Value <= after.Value ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private void AppendAll(IReadOnlyList<Change> changes, LogIndex applied)
    {
        // The newest revision is never forgotten. So it must not hold the memory of everything that was added with it.
        var newest = changes.Count;
        while (newest > 0 && changes[newest - 1].Revision == changes[^1].Revision)
        {
            newest--;
        }

        var added = AppendTogether(changes, 0, newest) + AppendTogether(changes, newest, changes.Count);
        upTo = new(applied.Value);
        AddedAt = changes.Count > 0 ? budget?.NextAddition() ?? 0 : AddedAt;
        Resize(added);
        EvictUntil(options.MaxBytes);
    }

    private void Append(Change change)
    {
        if (count == ring.Length)
        {
            MoveToRingOf(Math.Max(16, 2 * ring.Length));
        }

        ring[(first + count++) & (ring.Length - 1)] = change;
    }

    private void MoveToRingOf(int length)
    {
        var other = new Change[length];
        for (var i = 0; i < count; i++)
        {
            other[i] = At(i);
        }

        (ring, first) = (other, 0);
    }

    private bool EvictUntil(long most)
    {
        var (evicted, left) = (0, bytes);
        while (left > most && evicted < count)
        {
            // Forget whole revisions, but not the newest. So a watcher that has received everything before it can continue.
            var revision = At(evicted).Revision;
            if (revision == At(count - 1).Revision)
            {
                break;
            }

            for (; At(evicted).Revision == revision; evicted++)
            {
                left -= At(evicted).SizeBytes;
            }

            compactedTo = revision;
            runningFetch = null;
        }

        Remove(evicted);
        return evicted > 0;
    }

    private void Remove(int oldest)
    {
        var removed = 0L;
        for (var i = 0; i < oldest; i++)
        {
            ref var slot = ref ring[(first + i) & (ring.Length - 1)];
            removed += slot.SizeBytes;
            slot = default;
        }

        if (oldest > 0)
        {
            first = (first + oldest) & (ring.Length - 1);
            count -= oldest;
        }

        // The budget counts only the changes, so a history that was long once must not keep its places.
        if (ring.Length > 16 && count < ring.Length / 4)
        {
            MoveToRingOf((int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)Math.Max(16, 2 * count)));
        }

        Resize(-removed);
    }

    private void Resize(long by)
    {
        Interlocked.Add(ref bytes, by);
        budget?.Count(by);
        metrics?.WatchHistoryBytes.Add(by);
    }
}

/// <summary>Bounds of one replica's change history.</summary>
internal sealed record ChangeHistoryOptions
{
    /// <summary>
    /// The greatest size in bytes. The newest revision may exceed it. Default: 8 MiB, as much as the log keeps in memory.
    /// </summary>
    public long MaxBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>The greatest number of waiting watchers. Further ones are rejected as overloaded. Default: 10,000.</summary>
    public int MaxWaiting { get; init; } = 10_000;

    /// <summary>
    /// Breaks watches on purpose: a watch that continues at another replica misses the changes since it stopped. Only for tests that must
    /// notice this.
    /// </summary>
    public bool UnsafeResumeFromNow { get; init; }
}

/// <summary>A part of a history.</summary>
/// <param name="Revisions">The matching revisions, in order.</param>
/// <param name="UpTo">The revision up to which the page covers all changes.</param>
/// <param name="IsLast">True if the history ends here.</param>
/// <param name="CompactedTo">
/// If not null, the request asked for changes that are no longer in memory: only those after this revision are.
/// </param>
internal readonly record struct HistoryPage(IReadOnlyList<WatchedRevision> Revisions, Revision UpTo, bool IsLast, Revision? CompactedTo)
{
    /// <summary>With <see cref="CompactedTo"/>: true if a running fetch may still bring the requested changes.</summary>
    public bool MayBeFetched { get; init; }
}
