namespace MultiDc.Client.Snapshots;

/// <summary>One shard's part of a committed transaction.</summary>
internal sealed record SeenPart(int Shard, Revision Revision, TransactionPart Part);

/// <summary>Extends revisions until they contain each transaction completely or not at all. Pure.</summary>
internal static class WholeCut
{
    /// <summary>
    /// Adds the missing parts of each transaction that has one in the cut. A part's keys were held since it was prepared, so it can be
    /// added alone once the cut has reached that point. That can bring in further transactions, but only earlier ones, so it ends.
    /// </summary>
    /// <param name="least">The revisions that the cut must contain.</param>
    /// <param name="seen">At least all parts of the transactions that were committed when these revisions had been read.</param>
    public static WatchToken Find(WatchToken least, IEnumerable<SeenPart> seen)
    {
        var cut = least;
        var outside = seen.GroupBy(static one => (one.Part.Decider, one.Part.Term, one.Part.Number)).ToList();
        var inside = new List<SeenPart>();
        while (outside.ToLookup(parts => parts.Any(one => cut.Contains(one.Shard, one.Revision))) is var isTouched
            && isTouched.Contains(true))
        {
            outside = [.. isTouched[false]];
            foreach (var one in isTouched[true].SelectMany(static parts => parts))
            {
                inside.Add(one);
                if (!cut.Contains(one.Shard, new(one.Part.PreparedAt)))
                {
                    cut = cut.With(one.Shard, new(one.Part.PreparedAt));
                }
            }
        }

        return cut.Including(inside.Select(static one => (one.Shard, one.Revision)));
    }
}
