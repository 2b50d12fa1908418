using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>What one pass over the shards of an index has done.</summary>
/// <param name="HasWorked">True if it has built or repaired something, so that more work may be waiting.</param>
/// <param name="Unreadable">Describes a marked state that cannot be indexed. Null if there is none.</param>
internal readonly record struct UpkeepResult(bool HasWorked, string? Unreadable);

/// <summary>Builds an index where it is incomplete, and replaces its marks with entries.</summary>
internal sealed class IndexUpkeep(IndexDefinition index, KeyspaceShards shards)
{
    private const int BuildsAtOnce = 4;

    // A repair takes three round trips, during which writers without the index leave further marks.
    private const int RepairsAtOnce = 16;
    private const int MarksOfPage = 512;

    private readonly StateReader states = new(shards.Keyspace, index.States, index.Select) { AreAlike = index.AreAlike };

    /// <param name="mayBeStale">True to look for work in the nearest replicas, which does not wake idle shards.</param>
    /// <param name="cancellationToken">Ends the pass.</param>
    /// <exception cref="MultiDcException">A request has failed.</exception>
    public async Task<UpkeepResult> RunAsync(bool mayBeStale, CancellationToken cancellationToken)
    {
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        if (keyspace.Partitioning != Partitioning.Hash || keyspace.HasRegisters)
        {
            throw new MultiDcRejectedException(RejectionReason.InvalidArgument, DescribeWrongKeyspace(index, keyspace));
        }

        var results = new UpkeepResult?[keyspace.ShardCount];
        Array.Fill(results, default(UpkeepResult));
        int[] all = [.. Enumerable.Range(0, keyspace.ShardCount)];
        var repairs = ForEachAsync(all, RepairsAtOnce, async shard =>
            results[shard] = await RepairAsync(keyspace, shard, mayBeStale, cancellationToken).ConfigureAwait(false));

        // A shard that fails must not keep the others from being built.
        await repairs.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var builds = ForEachAsync(
            Array.FindAll(all, shard => results[shard] is null), BuildsAtOnce,
            shard => new IndexBuilder(index, shards, keyspace, shard).BuildAsync(cancellationToken));
        await Task.WhenAll(repairs, builds).ConfigureAwait(false);
        var unreadable = Array.Find(results, static one => one?.Unreadable is not null)?.Unreadable;
        return new(Array.Exists(results, static one => one is not { HasWorked: false }), unreadable);
    }

    public static string DescribeWrongKeyspace(IndexDefinition index, KeyspaceDescriptor keyspace) =>
        $"The index '{index.Keys.Id}' needs a keyspace whose keys are distributed by hash, but '{keyspace.Name}' has "
        + $"{(keyspace.HasRegisters ? "registers" : "ranges of keys")}. Store the state in another keyspace, or remove the index.";

    // Unlike Parallel.ForEachAsync, it continues with the other shards when one fails.
    private static Task ForEachAsync(int[] shards, int atOnce, Func<int, Task> work)
    {
        var next = -1;
        return Task.WhenAll(Enumerable.Range(0, atOnce).Select(async _ =>
        {
            while (Interlocked.Increment(ref next) is var at && at < shards.Length)
            {
                await work(shards[at]).ConfigureAwait(false);
            }
        }));
    }

    // Null if the shard needs a build.
    private async Task<UpkeepResult?> RepairAsync(
        KeyspaceDescriptor keyspace, int shard, bool mayBeStale, CancellationToken cancellationToken)
    {
        var marks = new ShardPageRequest(keyspace, shard, KeyInterval.OfPrefix(index.Keys.AllMarks), MarksOfPage);
        var seen = await shards.ReadAsync(marks with { Limit = 1, MayBeStale = mayBeStale }, cancellationToken).ConfigureAwait(false);
        if (TrackerRules.Find(seen, index.Tracked) is not { IsComplete: true })
        {
            return null;
        }

        var result = default(UpkeepResult);
        if (seen.Entries.Count > 0)
        {
            await foreach (var page in shards.ReadAllAsync(marks, cancellationToken).ConfigureAwait(false))
            {
                var repaired = await RepairAsync(page.Entries, cancellationToken).ConfigureAwait(false);
                result = new(result.HasWorked || repaired.HasWorked, result.Unreadable ?? repaired.Unreadable);
            }
        }

        return result;
    }

    private async Task<UpkeepResult> RepairAsync(IReadOnlyList<KeyValueEntry> marks, CancellationToken cancellationToken)
    {
        List<string> tags = [];
        List<BatchOperation> repairs = [];
        foreach (var mark in marks)
        {
            if (index.TagOf(mark.Key.Span) is { } tag && Shared.StoredValue.KeyOf(mark) == index.Keys.Mark(tag))
            {
                tags.Add(tag);
            }
            else
            {
                // No grain would read the key that has left this mark.
                repairs.Add(index.Maintain([], [new DeleteOperation(mark.Key)]));
            }
        }

        string? unreadable = null;
        await foreach (var read in states.ReadAsync(tags, cancellationToken).ConfigureAwait(false))
        {
            if (read.Failure is MultiDcRejectedException { IsTransient: true })
            {
                // The parts of a large state were not served. Its mark stays for the next pass.
                continue;
            }

            if (read.Failure is { } failure)
            {
                unreadable ??= failure.Message;
                continue;
            }

            // If the state has changed since it was read, the mark is that of the newer write.
            WriteOperation[] entry = read.Value is { } value ? [IndexWrites.Put(index.Keys.Entry(value, read.Tag))] : [];
            repairs.Add(index.Maintain([read.IsUnchanged], [.. entry, Do.Delete(index.Keys.Mark(read.Tag))]));
        }

        await Task.WhenAll(repairs.Select(repair => shards.Keyspace.WriteAsync(repair, cancellationToken))).ConfigureAwait(false);
        return new(repairs.Count > 0, unreadable);
    }
}
