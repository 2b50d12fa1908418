using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc;

/// <summary>The limits of batches over several shards. Those of a <see cref="BatchOperation"/> hold too.</summary>
public static class TransactionLimits
{
    /// <summary>The greatest number of shards of one batch.</summary>
    public const int MaxShards = 16;

    /// <summary>The greatest number of transactions that hold keys in one shard. Part of the replicated contract.</summary>
    public const int MaxOpenOfShard = 1024;

    /// <summary>The greatest size of the keys that they hold together, in bytes: 1 MiB. Part of the replicated contract.</summary>
    public const int MaxHeldKeyBytesOfShard = 1024 * 1024;

    /// <summary>
    /// The greatest number of transactions that one shard has committed, and others have not finished yet. Part of the replicated contract.
    /// </summary>
    public const int MaxUnfinishedOfShard = 4096;

    /// <summary>
    /// The batch as it is sent. Its key names the shard that decides: the only one that has more than locks to check, else that of its
    /// lock or lease, else of a counter, else the lowest written. The decider holds no key, so any number of batches can add to its
    /// counters at once.
    /// </summary>
    internal static BatchOperation Address(KeyspaceDescriptor keyspace, BatchOperation batch) => batch with
    {
        SpansShards = true,
        Key = FindKeyOfDecider(keyspace, batch),
    };

    /// <summary>
    /// True if the keyspace has transactions, or the batch needs other shards only to check locks. Such a batch changes one shard, so no
    /// backup or snapshot can see half of it.
    /// </summary>
    internal static bool MayRun(KeyspaceDescriptor keyspace, BatchOperation batch) =>
        keyspace.HasTransactions || OnlyChecksLocksElsewhere(keyspace, batch);

    /// <summary>
    /// Why the keyspace does not run a well-formed batch over several shards, after <see cref="Address"/>. Null if it does.
    /// </summary>
    internal static string? DescribeProblem(KeyspaceDescriptor keyspace, BatchOperation batch)
    {
        if (batch.Maintains is not null)
        {
            return OperationLimits.MaintainsProblem;
        }

        var decider = keyspace.ShardOf(batch.Key.Span);
        if (!MayRun(keyspace, batch))
        {
            var other = batch.Keys.FirstOrDefault(key => keyspace.ShardOf(key.Span) != decider);
            return $"the keys {ResultText.Of(batch.Key)} and {ResultText.Of(other)} are in different shards: "
                + (keyspace.Partitioning == Partitioning.Hash ? "give them a common {tag}" : "the keyspace is split between them")
                + $". Or allow that: multidc keyspace alter {keyspace.Name} --transactions on";
        }

        var shards = batch.KeyCount < MaxShards ? 0
            : batch.Keys.Append(batch.Key).Select(key => keyspace.ShardOf(key.Span).Number).Distinct().Count();
        return shards > MaxShards
            ? $"the keys are in {shards} shards; at most {MaxShards} are allowed. Keys with a common {{tag}} share one"
            : !batch.Else.IsEmpty
                ? "a batch over several shards cannot have an else branch. Send what it would do otherwise as a second one"
            : batch.Then.FirstOrDefault(step => NeedsDecider(step) && keyspace.ShardOf(step.Key.Span) != decider) is { } stray
                ? "the guard, leases and fences of a batch must be in one shard, "
                    + $"but {ResultText.Of(batch.Key)} and {ResultText.Of(stray.Key)} are in different ones"
            : null;
    }

    private static ReadOnlyMemory<byte> FindKeyOfDecider(KeyspaceDescriptor keyspace, BatchOperation batch)
    {
        if (OnlyChecksLocksElsewhere(keyspace, batch))
        {
            return KeysBesidesLocks(batch).First();
        }

        return batch.Guard is { } guard ? KeyThatDecides(keyspace, batch, LockKeys.Of(guard)) : KeyOfBestStep(keyspace, batch);
    }

    private static bool OnlyChecksLocksElsewhere(KeyspaceDescriptor keyspace, BatchOperation batch) =>
        batch.If.Any(static condition => LockKeys.IsKey(condition.Key.Span))
        && KeysBesidesLocks(batch).Select(key => keyspace.ShardOf(key.Span)).Distinct().Take(2).Count() == 1;

    private static IEnumerable<ReadOnlyMemory<byte>> KeysBesidesLocks(BatchOperation batch) => batch.Then.Concat(batch.Else)
        .Select(static step => step.Key)
        .Concat(batch.If.Select(static condition => condition.Key).Where(static key => !LockKeys.IsKey(key.Span)));

    // The lock's shard decides if the batch has a key with its tag, so that the guard is checked with the decision.
    private static ReadOnlyMemory<byte> KeyThatDecides(KeyspaceDescriptor keyspace, BatchOperation batch, byte[] lockKey)
    {
        var shard = keyspace.ShardOf(lockKey);
        return batch.Then.Any(step => NeedsDecider(step) && keyspace.ShardOf(step.Key.Span) != shard) ? batch.Key
            : batch.Keys.Where(key => keyspace.ShardOf(key.Span) == shard)
                .FirstOrDefault(key => HashRange.PartitionOf(key.Span).SequenceEqual(HashRange.PartitionOf(lockKey)), batch.Key);
    }

    private static ReadOnlyMemory<byte> KeyOfBestStep(KeyspaceDescriptor keyspace, BatchOperation batch)
    {
        var (key, best) = (batch.Key, (int.MaxValue, 0));
        foreach (var step in batch.Then)
        {
            var rank = (RankAsDecider(batch, step), keyspace.ShardOf(step.Key.Span).Number);
            (key, best) = rank.CompareTo(best) < 0 ? (step.Key, rank) : (key, best);
        }

        return key;
    }

    private static int RankAsDecider(BatchOperation batch, WriteOperation step) => step switch
    {
        _ when NeedsDecider(step) => 0,
        AddOperation or MaxOperation or AppendOperation when !batch.If.Any(compare => compare.Key.Span.SequenceEqual(step.Key.Span)) => 1,
        GetOperation => 3,
        _ => 2,
    };

    // These steps can fail although their keys are held. A time to live cannot.
    private static bool NeedsDecider(WriteOperation step) =>
        step is FenceOperation || (step is PutOperation { Lease.IsNone: false } put && !KeyExpiry.IsLength(put.Lease));
}
