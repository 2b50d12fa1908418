namespace MultiDc.Backup.Chains;

internal readonly record struct ShardRevision(int Shard, ulong Revision);

/// <summary>A part of a transaction, as the segments of 0.6.0 and earlier list them.</summary>
internal sealed record SeenPart(ShardRevision At, TransactionPart Part);

/// <summary>The revisions of a restore point.</summary>
/// <param name="Revisions">It has all revisions up to these.</param>
/// <param name="Finishes">In points of 0.6.0 and earlier: also these later ones, each of which ends a transaction.</param>
internal sealed record ExactCut(WatchToken Revisions, HashSet<ShardRevision> Finishes)
{
    public static bool Reaches(WatchToken token, WatchToken goal) =>
        goal.Shards.All(shard => token.RevisionOf(shard)?.Value >= goal.RevisionOf(shard)?.Value);

    public bool Contains(ShardRevision at) => at.Revision <= Revisions.RevisionOf(at.Shard)?.Value || Finishes.Contains(at);
}
