using System.Text;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>
/// One attempt to list the entries of a range in order, including those that marked grains should have. A grain that had no mark when its
/// shard was asked had its entry then, and keeps it while its value stays the same.
/// </summary>
internal sealed class EntryMerge(IndexDefinition index, KeyspaceShards shards, MarkedStates states, QueryRange range)
{
    private const int FirstPageEntries = 32;
    private const int MarksOfPage = 1000;
    private const int MarksOfProbe = 32;

    // For the pages of all shards together.
    private const int MaxEntriesInMemory = 32 * 1024;

    private readonly PriorityQueue<Source, byte[]> next = new(Comparer<byte[]>.Create(range.Compare));
    private Source? exhausted;
    private byte[]? last;
    private int markCount;

    /// <summary>Why this attempt cannot be exact. Null while it can.</summary>
    public string? NotReady { get; private set; }

    /// <summary>Reads the marks and the first entries of all shards.</summary>
    /// <exception cref="OrleansException">A marked state cannot be indexed.</exception>
    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        var opened = await Task.WhenAll(
            Enumerable.Range(0, keyspace.ShardCount).Select(shard => OpenShardAsync(keyspace, shard, cancellationToken)))
            .ConfigureAwait(false);
        var marks = opened.SelectMany(static shard => shard.Marks);
        if (markCount > TrackerRules.MaxMarks)
        {
            // If the marks stay because their states cannot be indexed, waiting does not help.
            await states.ReadAsync([.. marks.Take(MarksOfProbe)], cancellationToken).ConfigureAwait(false);
        }

        if (NotReady is not null)
        {
            return;
        }

        foreach (var shard in opened)
        {
            Enqueue(shard.Entries);
        }

        var marked = await FindEntriesAsync([.. marks], cancellationToken).ConfigureAwait(false);
        marked.Sort(range.Compare);
        Enqueue(new(new(marked)));
    }

    /// <summary>Returns the next entry. Null at the end, or if <see cref="NotReady"/> is set.</summary>
    public async ValueTask<byte[]?> TakeAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (exhausted is { Request: { } request } source)
            {
                exhausted = null;
                var page = await shards.ReadAsync(request, cancellationToken).ConfigureAwait(false);
                Check(page, source.First!);
                Enqueue(SourceOf(request, page, source.First!));
            }

            if (NotReady is not null || !next.TryDequeue(out var first, out var entry))
            {
                return null;
            }

            first.Keys.Dequeue();
            exhausted = first.Keys.Count == 0 ? first : null;
            Enqueue(first);

            // A marked grain may have its entry too.
            if (last is null || range.Compare(last, entry) != 0)
            {
                return last = entry;
            }
        }
    }

    private async Task<OpenedShard> OpenShardAsync(KeyspaceDescriptor keyspace, int shard, CancellationToken cancellationToken)
    {
        // Usually the two requests arrive in this order, which saves a round trip.
        var marking = ReadMarksAsync(new(keyspace, shard, KeyInterval.OfPrefix(index.Keys.AllMarks), MarksOfPage), cancellationToken);
        if (range.Entries is not { } keys)
        {
            return new((await marking.ConfigureAwait(false)).All, new([]));
        }

        var request = new ShardPageRequest(keyspace, shard, keys, FirstPageEntries) { Backwards = range.IsDescending };
        var reading = shards.ReadAsync(request, cancellationToken);
        await Task.WhenAll(marking, reading).ConfigureAwait(false);
        var marks = await marking.ConfigureAwait(false);
        var page = await reading.ConfigureAwait(false);
        if (!TrackerRules.FollowsMarks(page, marks.Last))
        {
            page = await shards.ReadAsync(request, cancellationToken).ConfigureAwait(false);
        }

        Check(page, marks.Last);
        return new(marks.All, SourceOf(request, page, marks.Last));
    }

    private async Task<Marks> ReadMarksAsync(ShardPageRequest request, CancellationToken cancellationToken)
    {
        List<Mark> marks = [];
        ShardPage? previous = null;
        await foreach (var page in shards.ReadAllAsync(request, cancellationToken).ConfigureAwait(false))
        {
            Check(page, previous ?? page);
            previous = page with { Entries = [] };
            if (Interlocked.Add(ref markCount, page.Entries.Count) > TrackerRules.MaxMarks)
            {
                NotReady ??= $"more than {TrackerRules.MaxMarks} states were written without it, and have not been indexed yet";
            }

            marks.AddRange(
                from mark in page.Entries
                let tag = index.TagOf(mark.Key.Span)
                where tag is not null
                select new Mark(tag, mark.ModifyRevision.Value));
            if (NotReady is not null)
            {
                break;
            }
        }

        return new(marks, previous!);
    }

    private void Check(ShardPage page, ShardPage first)
    {
        if (!TrackerRules.IsUsable(page, index.Tracked, first))
        {
            NotReady = TrackerRules.Find(page, index.Tracked) is null ? "its build has not begun" : "it is being built";
        }
    }

    private async Task<List<byte[]>> FindEntriesAsync(Mark[] marks, CancellationToken cancellationToken)
    {
        List<byte[]> entries = [];
        foreach (var read in await states.ReadAsync(marks, cancellationToken).ConfigureAwait(false))
        {
            if (read.Value is { } value && index.Keys.Entry(value, read.Tag) is var entry && range.Has(entry))
            {
                entries.Add(Encoding.UTF8.GetBytes(entry));
            }
        }

        return entries;
    }

    private static Source SourceOf(ShardPageRequest request, ShardPage page, ShardPage first)
    {
        var keys = new Queue<byte[]>(page.Entries.Select(static entry => entry.Key.ToArray()));
        if (!page.HasMore)
        {
            return new(keys);
        }

        var limit = Math.Min(2 * request.Limit, Math.Max(FirstPageEntries, MaxEntriesInMemory / request.Keyspace.ShardCount));
        return new(keys, request with { LastKey = page.Entries[^1].Key.ToArray(), Limit = limit }, first);
    }

    private void Enqueue(Source source)
    {
        if (source.Keys.TryPeek(out var key))
        {
            next.Enqueue(source, key);
        }
    }

    /// <summary>Entries in order, and the request for the following ones.</summary>
    private sealed record Source(Queue<byte[]> Keys, ShardPageRequest? Request = null, ShardPage? First = null);

    private sealed record Marks(List<Mark> All, ShardPage Last);

    private sealed record OpenedShard(List<Mark> Marks, Source Entries);
}
