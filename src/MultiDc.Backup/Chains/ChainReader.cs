using System.Runtime.CompilerServices;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>A chain, and the segments that the bucket lists for it, by number.</summary>
internal sealed record ListedChain(ChainName Name, IReadOnlyList<SegmentName> Segments)
{
    /// <summary>In sequence, whatever the writer's clock said.</summary>
    public SegmentName[] Points { get; } = [.. Segments.Where(static one => one.HasPoint)];

    /// <summary>Listed points beyond what this process has stored. They were just uploaded, or belong to another writer.</summary>
    public IReadOnlyList<SegmentName> LaterPoints { get; init; } = [];

    /// <summary>False if it has no segment, or a number is missing.</summary>
    public bool IsWhole => Segments is [.., var last] && Segments.DistinctBy(static one => one.Number).Count() == last.Number + 1;
}

/// <summary>Lists and reads chains. What is missing, changed or foreign is a <see cref="BackupDamagedException"/> that names it.</summary>
internal static class ChainReader
{
    private const int ObjectsAtOnce = 8;

    public static async Task<string[]> ListKeyspacesAsync(this Bucket bucket, CancellationToken cancellationToken) =>
    [
        .. (await bucket.ListAsync(ChainName.Root, cancellationToken).ConfigureAwait(false))
            .Select(static item => item.Name).Where(Names.IsKeyspace),
    ];

    /// <summary>Oldest first.</summary>
    public static async Task<ChainName[]> ListChainsAsync(this Bucket bucket, string keyspace, CancellationToken cancellationToken) =>
    [
        .. (await bucket.ListAsync($"{ChainName.Root}{keyspace}/", cancellationToken).ConfigureAwait(false))
            .Select(item => ChainName.Parse(keyspace, item.Name)).OfType<ChainName>(),
    ];

    public static async Task<ListedChain> ListLogAsync(this Bucket bucket, ChainName chain, CancellationToken cancellationToken) => new(
        chain,
        [
            .. from item in await bucket.ListAsync(chain.Log, cancellationToken).ConfigureAwait(false)
               let name = SegmentName.Parse(item.Name)
               where name is not null && item.StoredAt is not null
               select name with { StoredAt = item.StoredAt!.Value },
        ]);

    public static async Task<ListedChain[]> ListLogsAsync(this Bucket bucket, string keyspace, CancellationToken cancellationToken) =>
        await AheadAsync(
            await bucket.ListChainsAsync(keyspace, cancellationToken).ConfigureAwait(false), bucket.ListLogAsync, cancellationToken)
            .ToArrayAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Returns a segment, and all that lead to it, backwards. Only the links count: numbers also belong to other branches.
    /// </summary>
    public static async IAsyncEnumerable<(SegmentLink Link, Segment Segment)> WalkBackAsync(
        this Bucket bucket, ListedChain chain, SegmentName last, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (wanted, later) = ($"{last}", (Segment?)null);
        var candidates = chain.Segments.Where(one => one.Number < last.Number).Append(last).Reverse().Select(static one => $"{one}");
        await foreach (var (name, reading) in AheadAsync(candidates, ReadAsync, cancellationToken).ConfigureAwait(false))
        {
            if (name != wanted)
            {
                continue;
            }

            var content = await reading.ConfigureAwait(false);
            var (link, segment) = (new SegmentLink(name, Segment.HashOf(content)), Segment.Decode(chain.Name.Log + name, content));
            if (later is not null && (later.Previous != link || !later.From.Equals(segment.To)))
            {
                throw new BackupDamagedException($"{chain.Name.Log}{name} is not what the next segment follows, so changes are missing");
            }

            yield return (link, later = segment);
            if (segment.Previous is not { } previous)
            {
                yield break;
            }

            wanted = previous.Name;
        }

        throw new BackupDamagedException($"{chain.Name.Log}{wanted} is missing");

        // A failure counts only if the segment is wanted.
        async Task<(string Name, Task<byte[]> Reading)> ReadAsync(string name, CancellationToken stop)
        {
            var reading = bucket.ReadAsync(chain.Name.Log + name, stop);
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return (name, reading);
        }
    }

    /// <summary>Reads and checks all that a point needs: first its segments, backwards, and then the entries of its parts.</summary>
    public static async IAsyncEnumerable<IReadOnlyList<BackupEntry>> ReadPointAsync(
        this Bucket bucket, ListedChain chain, SegmentName point, Func<string, Segment, ValueTask> onSegment,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var parts = new List<ChainPart>();
        chain = chain.Segments is [] ? await bucket.ListLogAsync(chain.Name, cancellationToken).ConfigureAwait(false) : chain;
        await foreach (var (link, segment) in bucket.WalkBackAsync(chain, point, cancellationToken).ConfigureAwait(false))
        {
            parts.AddRange(segment.Parts.Reverse());
            await onSegment(chain.Name.Log + link.Name, segment).ConfigureAwait(false);
        }

        parts.Reverse();
        await foreach (var entries in AheadAsync(Enumerable.Range(0, parts.Count), ReadAsync, cancellationToken).ConfigureAwait(false))
        {
            yield return entries;
        }

        async Task<IReadOnlyList<BackupEntry>> ReadAsync(int at, CancellationToken stop)
        {
            var name = chain.Name.Parts + parts[at].Name;
            var content = await bucket.ReadAsync(name, stop).ConfigureAwait(false);
            return BackupFolder.Parse(name, content, parts[at].Part, at > 0 ? parts[at - 1].Part.Last : null);
        }
    }

    /// <summary>Reads all that a point needs. Returns the bytes of its keys, values and changes.</summary>
    public static Task<long> VerifyAsync(
        this Bucket bucket, ListedChain chain, SegmentName point, RateLimit rate, CancellationToken cancellationToken) =>
        bucket.VerifyAsync(chain, point, [], rate, cancellationToken);

    /// <summary>Also adds the names of the segments that it has read to <paramref name="verified"/>.</summary>
    public static async Task<long> VerifyAsync(
        this Bucket bucket, ListedChain chain, SegmentName point, HashSet<string> verified, RateLimit rate,
        CancellationToken cancellationToken)
    {
        var bytes = 0L;
        await foreach (var entries in bucket.ReadPointAsync(chain, point, NoteAsync, cancellationToken).ConfigureAwait(false))
        {
            await CountAsync(entries).ConfigureAwait(false);
        }

        return bytes;

        ValueTask NoteAsync(string name, Segment segment)
        {
            verified.Add(name);
            return CountAsync(segment.ReadChanges(name));
        }

        ValueTask CountAsync(IEnumerable<BackupEntry> entries)
        {
            var size = entries.Sum(static entry => EntryCodec.LengthOf(entry));
            bytes += size;
            return rate.SpendAsync(size, cancellationToken);
        }
    }

    // Keeps the order. It begins with one request, because many callers need no more.
    private static async IAsyncEnumerable<TResult> AheadAsync<T, TResult>(
        IEnumerable<T> items, Func<T, CancellationToken, Task<TResult>> read, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (pending, returned) = (new Queue<Task<TResult>>(), 0);
        try
        {
            foreach (var item in items)
            {
                pending.Enqueue(read(item, stopping.Token));
                if (pending.Count > Math.Min(returned, ObjectsAtOnce - 1))
                {
                    yield return await pending.Dequeue().ConfigureAwait(false);
                    returned++;
                }
            }

            while (pending.TryDequeue(out var next))
            {
                yield return await next.ConfigureAwait(false);
            }
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(pending)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
