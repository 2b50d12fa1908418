namespace MultiDc.Backup.Chains;

internal readonly record struct ShardRevision(int Shard, ulong Revision);

/// <summary>A part of a transaction, as a watch has told it.</summary>
internal sealed record SeenPart(ShardRevision At, TransactionPart Part);

/// <summary>A set of revisions that has each transaction as a whole, or not at all. Pure.</summary>
/// <param name="Revisions">It has all revisions up to these.</param>
/// <param name="Finishes">And these later ones. Each ends a transaction that held its keys since before, so none lies between.</param>
internal sealed record ExactCut(WatchToken Revisions, HashSet<ShardRevision> Finishes)
{
    public static bool Reaches(WatchToken token, WatchToken goal) =>
        goal.Shards.All(shard => token.RevisionOf(shard)?.Value >= goal.RevisionOf(shard)?.Value);

    public static WatchToken Later(WatchToken one, WatchToken other) =>
        WatchToken.OfAllShards(one.Keyspace, NumbersOf(one).Zip(NumbersOf(other), static (a, b) => new Revision(Math.Max(a, b))));

    /// <summary>
    /// Raises revisions until each finish has its decision, and each decision its prepares. That ends, because it adds only earlier events.
    /// Null if a part that is needed was not told yet.
    /// </summary>
    /// <param name="least">Not before an earlier cut. The watch must have reached it.</param>
    /// <param name="seen">All parts that the watch has told, except those of the earlier cut.</param>
    public static ExactCut? Find(WatchToken least, IEnumerable<SeenPart> seen)
    {
        var revisions = NumbersOf(least);
        var outside = seen.GroupBy(TransactionOf).ToHashSet();
        var inside = new List<SeenPart>();
        while (outside.Where(parts => parts.Any(IsInside)).ToArray() is { Length: > 0 } touched)
        {
            outside.ExceptWith(touched);
            foreach (var parts in touched)
            {
                if (parts.FirstOrDefault(IsDecision)?.Part.Participants != parts.Count() - 1)
                {
                    return null;
                }

                foreach (var one in parts)
                {
                    revisions[one.At.Shard] = Math.Max(revisions[one.At.Shard], one.Part.PreparedAt);
                    inside.Add(one);
                }
            }
        }

        return new(
            WatchToken.OfAllShards(least.Keyspace, revisions.Select(static number => new Revision(number))),
            [.. inside.Where(one => !IsInside(one)).Select(static one => one.At)]);

        bool IsInside(SeenPart one) => one.At.Revision <= revisions[one.At.Shard];
    }

    /// <summary>Leaves out the parts whose decision is in an earlier cut.</summary>
    /// <param name="seen">As for <see cref="Find"/>.</param>
    /// <param name="old">The parts whose decision the watch has passed.</param>
    public static List<SeenPart> WithoutOrphans(List<SeenPart> seen, IEnumerable<SeenPart> old)
    {
        var orphans = old.Select(TransactionOf).Except(seen.Where(IsDecision).Select(TransactionOf)).ToHashSet();
        return seen.FindAll(one => !orphans.Contains(TransactionOf(one)));
    }

    public bool Contains(ShardRevision at) => at.Revision <= Revisions.RevisionOf(at.Shard)?.Value || Finishes.Contains(at);

    private static bool IsDecision(SeenPart one) => one.At.Shard == one.Part.Decider;

    private static (int Decider, ulong Term, ulong Number) TransactionOf(SeenPart one) =>
        (one.Part.Decider, one.Part.Term, one.Part.Number);

    private static ulong[] NumbersOf(WatchToken token) => [.. token.Shards.Select(shard => token.RevisionOf(shard)!.Value.Value)];
}
