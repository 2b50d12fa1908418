using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>What a writer needs to go on with a chain.</summary>
/// <param name="Number">Of the last segment.</param>
/// <param name="Link">To it.</param>
/// <param name="Last">It, without changes.</param>
/// <param name="AfterCut">The parts of transactions that the last point does not have. Null if they are not known.</param>
internal sealed record ChainHead(int Number, SegmentLink Link, Segment Last, List<SeenPart>? AfterCut)
{
    // Silos forget changes while these are read.
    private const int MaxSegmentsRead = 64;

    /// <exception cref="BackupDamagedException">The chain cannot be continued.</exception>
    public static async Task<ChainHead> ReadAsync(Bucket bucket, ListedChain chain, CancellationToken cancellationToken)
    {
        var last = chain.IsWhole ? chain.Segments[^1] : throw new BackupDamagedException($"{chain.Name} lacks segments");
        var (head, cut, seen) = ((ChainHead?)null, (ExactCut?)null, new List<SeenPart>());
        await foreach (var (link, segment) in
            bucket.WalkBackAsync(chain, last, cancellationToken).Take(MaxSegmentsRead).ConfigureAwait(false))
        {
            head ??= new(last.Number, link, segment with { Changes = default, Transactions = null }, null);
            if (chain.Points.Length == 0 || segment.Transactions is null || seen.Count > PointFinder.MaxSeenParts)
            {
                break;
            }

            seen.AddRange(segment.Transactions);
            cut ??= segment.Point?.Cut;
            if (cut is not null && ExactCut.Reaches(cut.Revisions, segment.From))
            {
                return head with { AfterCut = seen.FindAll(one => !cut.Contains(one.At)) };
            }
        }

        return head!;
    }
}
