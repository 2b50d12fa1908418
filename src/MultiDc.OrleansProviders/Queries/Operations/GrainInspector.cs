using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>
/// Lists an application's stored grains and indexes for the commands, the console and doctor. It needs neither the application's code nor
/// any permission outside its prefix, and transfers no state.
/// </summary>
internal sealed class GrainInspector(IInspectedKeyspace source, ApplicationKeys application, TimeProvider time)
{
    public static readonly TimeSpan PollPeriod = TimeSpan.FromSeconds(1);

    private const int ShardsAtOnce = 32;

    /// <summary>The grains in the order of their keys, in bounded memory.</summary>
    /// <param name="type">Null for all types.</param>
    /// <param name="afterTag">Skips the grains up to this one.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    public async IAsyncEnumerable<InspectedGrain> ListGrainsAsync(
        GrainType? type, string? afterTag, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? tag = null;
        List<string> names = [];
        await foreach (var key in ListStatesAsync(type, afterTag, cancellationToken).ConfigureAwait(false))
        {
            if (tag is not null && key.Tag != tag)
            {
                yield return new(tag, names);
                names = [];
            }

            tag = key.Tag;
            names.Add(key.Name);
        }

        if (tag is not null)
        {
            yield return new(tag, names);
        }
    }

    /// <summary>Reads the keys of all states.</summary>
    public async Task<List<InspectedType>> CountGrainsAsync(CancellationToken cancellationToken)
    {
        var counts = new SortedDictionary<string, long>(StringComparer.Ordinal);
        await foreach (var grain in ListGrainsAsync(null, null, cancellationToken).ConfigureAwait(false))
        {
            var type = grain.Type;
            counts[type] = counts.GetValueOrDefault(type) + 1;
        }

        return [.. counts.Select(static one => new InspectedType(one.Key, one.Value))];
    }

    public Task<long> CountEntriesAsync(string id, CancellationToken cancellationToken) =>
        source.CountAsync(new IndexKeys(application, id).AllEntries, cancellationToken);

    /// <summary>Every index that has a tracker or a key, ordered by ID.</summary>
    public async Task<List<IndexStatus>> ListIndexesAsync(CancellationToken cancellationToken)
    {
        var shards = await ReadShardsAsync(cancellationToken).ConfigureAwait(false);
        var indexes = shards.SelectMany(static shard => shard.Parts).GroupBy(static part => part.Id)
            .OrderBy(static parts => parts.Key, StringComparer.Ordinal)
            .Select(static parts => parts.Aggregate(Combine));
        List<IndexStatus> statuses = [];
        foreach (var index in indexes)
        {
            var marks = new IndexKeys(application, index.Id).AllMarks;
            var count = index.Marks == 0 ? 0 : await source.CountAsync(marks, cancellationToken).ConfigureAwait(false);
            statuses.Add(index with { Marks = count });
        }

        return statuses;
    }

    /// <summary>Polls the indexes until the observation of each one is sufficient. It omits those that disappear meanwhile.</summary>
    public async Task<List<IndexObservation>> ObserveIndexesAsync(
        Func<IndexObservation, bool> isSufficient, CancellationToken cancellationToken)
    {
        var first = await ListIndexesAsync(cancellationToken).ConfigureAwait(false);
        var observed = first.ConvertAll(static one => new IndexObservation(one));
        var startedAt = time.GetTimestamp();
        var previousPoll = TimeSpan.Zero;
        while (!observed.All(isSufficient))
        {
            await Task.Delay(PollPeriod, time, cancellationToken).ConfigureAwait(false);

            // Measured to the start of the poll, so that a slow read is not taken for a long absence.
            var poll = time.GetElapsedTime(startedAt);
            var latest = (await ListIndexesAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(static one => one.Id);
            observed.RemoveAll(one => !latest.ContainsKey(one.Status.Id));
            observed = observed.ConvertAll(one => isSufficient(one) ? one : one.Then(latest[one.Status.Id], poll - previousPoll));
            previousPoll = poll;
        }

        return observed;
    }

    /// <summary>Reads what each shard has of the indexes.</summary>
    public async Task<ShardIndexes[]> ReadShardsAsync(CancellationToken cancellationToken)
    {
        var keyspace = await source.DescribeAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await ReadShardsAsync(keyspace, cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.UnknownKeyspace)
        {
            // A split has replaced the shards.
            keyspace = await source.DescribeAsync(cancellationToken).ConfigureAwait(false);
            return await ReadShardsAsync(keyspace, cancellationToken).ConfigureAwait(false);
        }
    }

    private static IndexStatus Combine(IndexStatus one, IndexStatus other) => one with
    {
        TrackedShards = one.TrackedShards + other.TrackedShards,
        CompleteShards = one.CompleteShards + other.CompleteShards,
        StatesDone = one.StatesDone + other.StatesDone,
        Marks = one.Marks + other.Marks,
        FirstMarks = unchecked(one.FirstMarks + other.FirstMarks),
        Worker = one.Worker ?? other.Worker,
        Audit = one.Audit ?? other.Audit,
    };

    private async Task<ShardIndexes[]> ReadShardsAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var shards = Enumerable.Range(0, keyspace.ShardCount).Select(number => new ShardIndexes(application, keyspace, number)).ToArray();
        foreach (var some in shards.Chunk(ShardsAtOnce))
        {
            await Task.WhenAll(some.Select(shard => shard.ReadAsync(source, cancellationToken))).ConfigureAwait(false);
        }

        return shards;
    }

    private async IAsyncEnumerable<StateKey> ListStatesAsync(
        GrainType? type, string? afterTag, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The digit zero is the character after the slash that follows the tag.
        var after = afterTag is null ? [] : Encoding.UTF8.GetBytes($"{application.AllStates}{afterTag}0");
        foreach (var prefix in PrefixesOf(type))
        {
            var start = Encoding.UTF8.GetBytes(prefix);
            var isWithin = after.AsSpan().StartsWith(start);
            if (!isWithin && after.AsSpan().SequenceCompareTo(start) > 0)
            {
                continue;
            }

            await foreach (var entry in source.ListAsync(prefix, isWithin ? after : null, cancellationToken).ConfigureAwait(false))
            {
                if (StateKey.Parse(application, entry.Key.Span) is { } key)
                {
                    yield return key;
                }
            }
        }
    }

    private IEnumerable<string> PrefixesOf(GrainType? type)
    {
        if (type is not { } named)
        {
            return [application.AllStates];
        }

        return new[] { application.StatesOf(named), application.ShortenedStatesOf(named) }.OfType<string>().Order(StringComparer.Ordinal);
    }
}
