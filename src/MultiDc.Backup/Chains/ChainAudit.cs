namespace MultiDc.Backup.Chains;

/// <summary>What the bucket has confirmed of a chain, and so must still have.</summary>
/// <param name="Name">The chain.</param>
/// <param name="Segments">The number of segments. Null if this process does not write the chain, and so does not know.</param>
/// <param name="Parts">The number of parts, if the segments are known.</param>
internal sealed record StoredChain(ChainName Name, int? Segments = null, int Parts = 0);

/// <summary>Looks for objects of a chain that somebody, a lifecycle rule or a failing disk has deleted or changed.</summary>
internal static class ChainAudit
{
    /// <summary>Checks that all objects are listed. Returns the segments that were confirmed before the check.</summary>
    /// <exception cref="BackupDamagedException">An object is missing.</exception>
    public static async Task<ListedChain> CountAsync(ChainWork work, StoredChain stored, CancellationToken cancellationToken)
    {
        var listed = await work.Bucket.ListLogAsync(stored.Name, cancellationToken).ConfigureAwait(false);

        // A list can miss a segment that is uploaded meanwhile, and still show the next one.
        var expected = stored.Segments ?? (listed.Segments is [.., var last] ? last.Number + 1 : 1);
        var chain = new ListedChain(stored.Name, [.. listed.Segments.Where(one => one.Number < expected)])
        {
            LaterPoints = [.. listed.Points.Where(one => one.Number >= expected)],
        };
        if (Enumerable.Range(0, expected).Except(chain.Segments.Select(static one => one.Number)).ToArray() is [var lost, ..])
        {
            throw new BackupDamagedException($"{stored.Name} has lost segment {lost}");
        }

        var parts = stored.Parts;
        if (stored.Segments is null)
        {
            var name = chain.Name.Log + NewestPointOf(chain).Segment;
            parts = Segment.Decode(name, await work.Bucket.ReadAsync(name, cancellationToken).ConfigureAwait(false)).Scan.Parts;
        }

        if (parts > 0 && (await work.Bucket.ListAsync(stored.Name.Parts, cancellationToken).ConfigureAwait(false)).Count < parts)
        {
            throw new BackupDamagedException($"{stored.Name} has lost parts of its full backup");
        }

        return chain;
    }

    /// <summary>
    /// Reads what the other points of a chain need besides the verified segments. Two writers that overlap leave a branch, whose points
    /// are listed too, and a restore may even choose one as the newest.
    /// </summary>
    /// <exception cref="BackupDamagedException">An object is missing or changed.</exception>
    public static async Task VerifyBranchesAsync(
        ChainWork work, ListedChain chain, HashSet<string> verified, CancellationToken cancellationToken)
    {
        foreach (var point in chain.Points.Concat(chain.LaterPoints))
        {
            var next = $"{point}";
            while (next is not null && verified.Add(chain.Name.Log + next))
            {
                var name = chain.Name.Log + next;
                var segment = Segment.Decode(name, await ReadAsync(name).ConfigureAwait(false));
                foreach (var part in segment.Parts)
                {
                    await ReadAsync(chain.Name.Parts + part.Name).ConfigureAwait(false);
                }

                next = segment.Previous?.Name;
            }
        }

        async Task<byte[]> ReadAsync(string name)
        {
            var content = await work.Bucket.ReadAsync(name, cancellationToken).ConfigureAwait(false);
            await work.ReadBackRate.SpendAsync(content.Length, cancellationToken).ConfigureAwait(false);
            return content;
        }
    }

    /// <summary>For a chain that has had a point.</summary>
    /// <exception cref="BackupDamagedException">It has none now.</exception>
    public static ChosenPoint NewestPointOf(ListedChain chain) => chain.Points is [.., var newest] ? new(chain, newest)
        : throw new BackupDamagedException($"{chain.Name} has lost its restore points");
}
