using System.Runtime.CompilerServices;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Reads the scans of several shards as one sequence, in the order of the keys.</summary>
internal static class ShardMerge
{
    /// <summary>More entries than any keyspace has.</summary>
    public const long AllEntries = 1L << 60;

    // For the pages of all shards of a long scan.
    private const int ReadAheadBytes = 32 * 1024 * 1024;

    /// <summary>Returns all entries. The caller takes at most <paramref name="wanted"/>, so the shards need not read more.</summary>
    /// <param name="partitioning">How the keys are distributed over the shards.</param>
    /// <param name="shards">The scans, in the order of their shards' numbers.</param>
    /// <param name="backwards">True if the scans return the greatest keys first.</param>
    /// <param name="wanted">How many entries the caller needs.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    public static IAsyncEnumerable<KeyValueEntry> ReadAsync(
        Partitioning partitioning, ShardScan[] shards, bool backwards, long wanted, CancellationToken cancellationToken) =>
        partitioning == Partitioning.Range
            ? ConcatenateAsync(backwards ? Enumerable.Reverse(shards) : shards, wanted, cancellationToken)
            : MergeAsync(shards, backwards, wanted, cancellationToken);

    private static async IAsyncEnumerable<KeyValueEntry> ConcatenateAsync(
        IEnumerable<ShardScan> shards, long wanted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var scan in shards)
        {
            while (await scan.MoveNextAsync(wanted, cancellationToken).ConfigureAwait(false))
            {
                wanted--;
                yield return scan.Current;
            }
        }
    }

    private static async IAsyncEnumerable<KeyValueEntry> MergeAsync(
        ShardScan[] shards, bool backwards, long wanted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Array.ForEach(shards, shard => shard.PageBytes = ReadAheadBytes / 2 / shards.Length);
        var share = ShardScan.ShareOf(wanted, shards.Length);
        await Task.WhenAll(shards.Select(shard => shard.MoveNextAsync(share, cancellationToken))).ConfigureAwait(false);
        var next = new PriorityQueue<ShardScan, ReadOnlyMemory<byte>>(new KeyOrder(backwards));
        foreach (var shard in shards.Where(static shard => shard.HasCurrent))
        {
            next.Enqueue(shard, shard.Current.Key);
        }

        while (next.TryDequeue(out var shard, out _))
        {
            yield return shard.Current;

            // A shard that has had more than its share may have all the rest, because keys with the same tag are together.
            if (await shard.MoveNextAsync(--wanted, cancellationToken).ConfigureAwait(false))
            {
                next.Enqueue(shard, shard.Current.Key);
            }
        }
    }
}
