using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>What a writer needs to go on with a chain.</summary>
/// <param name="Number">Of the last segment.</param>
/// <param name="Link">To it.</param>
/// <param name="Last">It, without changes.</param>
internal sealed record ChainHead(int Number, SegmentLink Link, Segment Last)
{
    /// <exception cref="BackupDamagedException">The chain cannot be continued.</exception>
    public static async Task<ChainHead> ReadAsync(Bucket bucket, ListedChain chain, CancellationToken cancellationToken)
    {
        var last = chain.IsWhole ? chain.Segments[^1] : throw new BackupDamagedException($"{chain.Name} lacks segments");
        var (link, segment) = await bucket.WalkBackAsync(chain, last, cancellationToken).FirstAsync(cancellationToken)
            .ConfigureAwait(false);
        return new(last.Number, link, segment with { Changes = default, Transactions = null });
    }
}
