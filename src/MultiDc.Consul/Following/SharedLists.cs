using System.Collections.Immutable;

namespace MultiDc.Consul.Following;

/// <summary>Entries as they were at one revision, in the order of their keys' bytes.</summary>
internal sealed record Listing(ulong Revision, ImmutableSortedSet<KeyValueEntry> Entries)
{
    public ulong NewestRevision { get; } = Entries.Select(static entry => entry.ModifyRevision.Value).DefaultIfEmpty().Max();

    public long Bytes { get; } = Entries.Sum(MemoryShare.BytesOf);

    public long LargestEntryBytes { get; } = Entries.Select(MemoryShare.BytesOf).DefaultIfEmpty().Max();
}

/// <summary>
/// Lists keys as of one moment. A scan reads its pages at different moments, so the changes that the mirror has seen meanwhile are put on
/// top. Requests for the same prefixes share one list while they run, and only the first one scans.
/// </summary>
internal sealed class SharedLists(Store store, Mirror mirror, MemoryBudget budget)
{
    private const int MaxScans = 3;

    private static readonly ImmutableSortedSet<KeyValueEntry> None =
        ImmutableSortedSet.Create<KeyValueEntry>(Comparer<KeyValueEntry>.Create(static (x, y) => x.Key.Span.SequenceCompareTo(y.Key.Span)));

    private readonly Lock gate = new();
    private readonly Dictionary<string, Shared> lists = [];

    private sealed record Shared(string Name, string[] Prefixes, bool HasValues, ChangeRecorder Changes, MemoryShare Memory)
    {
        public int Users { get; set; }

        /// <summary>Slow readers may still hold these. So they stay paid for, and a list with too many takes no further users.</summary>
        public long ReplacedBytes { get; set; }

        public Task<Listing>? Latest { get; set; }
    }

    /// <summary>A linearizable list.</summary>
    /// <param name="prefixes">Prefixes that do not overlap.</param>
    /// <param name="hasValues">False if the entries need no values.</param>
    /// <param name="request">It holds the list until it lets go of its memory.</param>
    /// <param name="change">The change that has woken the request. Any list that has it will do.</param>
    public async Task<Listing> ReadAsync(string[] prefixes, bool hasValues, MemoryShare request, Change? change = null)
    {
        await mirror.ReachAsync(0);
        var list = Join(prefixes, hasValues);
        request.Hold(() => Leave(list));
        var wanted = change?.Revision ?? await RevisionAsync();
        while (true)
        {
            Task<Listing> reading;
            lock (gate)
            {
                var known = list.Latest is { IsCompletedSuccessfully: true } done ? done.Result : null;
                if (known?.Revision >= wanted)
                {
                    return known;
                }

                reading = list.Latest = list.Latest is { IsCompleted: false } running ? running
                    : Task.Run(() => AdvanceAsync(list, known, wanted));
            }

            if (await reading is var listing && listing.Revision >= wanted)
            {
                return listing;
            }
        }
    }

    private async Task<Listing> AdvanceAsync(Shared list, Listing? known, ulong wanted)
    {
        var listing = known is null ? null : await PatchAsync(list, known, wanted);
        for (var scans = 0; listing is null && scans < MaxScans; scans++)
        {
            var scanned = new Listing(wanted, await ScanAsync(list));
            wanted = await RevisionAsync();
            listing = wanted == scanned.Revision ? scanned : await PatchAsync(list, scanned, wanted);
        }

        return listing ?? throw RefusedException.Failed("overloaded: these keys change faster than they can be listed. Try again");
    }

    private async Task<ImmutableSortedSet<KeyValueEntry>> ScanAsync(Shared list)
    {
        // The scan sees all that the mirror has seen.
        mirror.TakeChanges(list.Changes);
        list.ReplacedBytes = list.Memory.TakenBytes;
        var entries = new List<KeyValueEntry>();
        foreach (var prefix in list.Prefixes)
        {
            await store.ScanAsync(prefix, list.HasValues, KeepAsync, CancellationToken.None);
        }

        return None.Union(entries);

        Task KeepAsync(KeyValueEntry entry)
        {
            if (System.Text.Unicode.Utf8.IsValid(entry.Key.Span))
            {
                entries.Add(list.Memory.Take(entry));
            }

            return Task.CompletedTask;
        }
    }

    // Null if changes are missing. No entry of the listing may be newer than the wanted revision.
    private async Task<Listing?> PatchAsync(Shared list, Listing listing, ulong wanted)
    {
        await mirror.PassAsync(wanted);
        if (mirror.TakeChanges(list.Changes) is not (var revision, { } changes))
        {
            return null;
        }

        var entries = listing.Entries.ToBuilder();
        foreach (var (key, change) in changes.Where(one => one.Value.Revision > listing.Revision))
        {
            if (entries.TryGetValue(new(StoredKeys.Bytes(key), default, default, default, 0), out var former))
            {
                entries.Remove(former);
                list.ReplacedBytes += MemoryShare.BytesOf(former);
            }

            if (change.Entry is { } entry)
            {
                entries.Add(list.Memory.Take(entry));
            }
        }

        return new(revision, entries.ToImmutable());
    }

    private async Task<ulong> RevisionAsync() => (await store.GetAsync(StoredKeys.Version, ReadLevel.Linearizable)).Revision.Value;

    private Shared Join(string[] prefixes, bool hasValues)
    {
        var name = $"{hasValues} {string.Join(' ', prefixes.Select(Uri.EscapeDataString))}";
        lock (gate)
        {
            if (!lists.TryGetValue(name, out var list) || list.ReplacedBytes > list.Memory.TakenBytes / 2)
            {
                lists[name] = list = new(name, prefixes, hasValues, new(prefixes, hasValues, budget), new(budget));
                mirror.Attach(list.Changes);
            }

            list.Users++;
            return list;
        }
    }

    private void Leave(Shared list)
    {
        lock (gate)
        {
            if (--list.Users == 0)
            {
                _ = ReferenceEquals(lists.GetValueOrDefault(list.Name), list) && lists.Remove(list.Name);
                mirror.Detach(list.Changes);
                list.Memory.KeepOnly(0);
            }
        }
    }
}
