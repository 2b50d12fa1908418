using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Locks;

/// <summary>
/// Turns a write with a lock's guard into batches whose conditions include the lock's key, and their results back. Silos check these
/// conditions together with the commit, in whatever shard the lock is. Pure.
/// </summary>
internal sealed class GuardedWrite
{
    private readonly WriteOperation operation;
    private readonly BatchOperation batch;
    private readonly Guard guard;
    private readonly LockIdentity identity;

    /// <param name="keyspace">The keyspace that is written.</param>
    /// <param name="operation">A well-formed operation for which <see cref="DescribeProblem"/> finds nothing.</param>
    public GuardedWrite(KeyspaceDescriptor keyspace, WriteOperation operation)
    {
        this.operation = operation;
        guard = operation.Guard!;
        identity = LockIdentity.Parse(guard.Lock!)!;
        batch = AsBatch(operation with { Guard = null })!;
        Holding = new(identity.Key, identity.Owner, new(guard.Token));

        var shard = keyspace.ShardOf(batch.Key.Span);
        var isInOneShard = batch.Keys.All(key => keyspace.ShardOf(key.Span) == shard);
        var isInShardOfLock = isInOneShard && keyspace.ShardOf(Holding.KeyBytes.Span) == shard;

        // A batch that spans shards itself keeps its else branch, and is refused like one without a guard.
        var isElseHarmless = isInShardOfLock && batch.Else.All(static step => step is GetOperation);
        PostponesElse = isInOneShard && !isElseHarmless && !batch.Else.IsEmpty;
        ReadsLock = isInShardOfLock && !batch.If.IsEmpty && (PostponesElse || batch.Else.Length < BatchOperation.MaxOperations);
    }

    public Holding Holding { get; }

    /// <summary>The caller's own conditions.</summary>
    public ImmutableArray<Compare> Conditions => batch.If;

    /// <summary>True if the else branch needs a batch of its own. In the first one, it would also run for a former holder.</summary>
    public bool PostponesElse { get; }

    /// <summary>True if a failed <see cref="First"/> returns the lock's entry as its last result.</summary>
    public bool ReadsLock { get; }

    /// <summary>The batch that runs the operations if the lock is held and the caller's conditions hold.</summary>
    public BatchOperation First
    {
        get
        {
            var otherwise = PostponesElse ? [] : batch.Else;
            return Protect(batch.If, batch.Then) with { Else = ReadsLock ? otherwise.Add(new GetOperation(Holding.KeyBytes)) : otherwise };
        }
    }

    /// <summary>Describes why a lock's guard cannot protect the operation. Null if it can.</summary>
    public static string? DescribeProblem(string keyspace, WriteOperation operation)
    {
        if (LockIdentity.Parse(operation.Guard!.Lock!) is not { } identity)
        {
            return "the guard does not identify its lock. Pass on the Guard of a held lock unchanged";
        }

        if (identity.Keyspace != keyspace)
        {
            return $"the guard belongs to a lock in keyspace '{identity.Keyspace}', and protects only the keys of that keyspace";
        }

        if (AsBatch(operation) is not { } batch)
        {
            return $"a lock's guard protects writes of keys, and cannot be set on a {operation.GetType().Name}";
        }

        if (batch.If.Length > BatchOperation.MaxCompares - Holding.ConditionCount)
        {
            return $"with a lock's guard, a batch can have {BatchOperation.MaxCompares - Holding.ConditionCount} comparisons, "
                + "and a transaction can read as many keys";
        }

        var countsKeys = batch.If.Any(static one => one.Target == CompareTarget.KeyCount);
        return countsKeys && batch.Else.Any(static step => step is not GetOperation)
            ? "with a lock's guard, a batch that counts keys cannot write in its else branch"
            : null;
    }

    /// <summary>
    /// The batch that runs the else branch if the lock is held, and a key that fails the caller's conditions is still as it was read.
    /// </summary>
    /// <param name="entries">The entries of the keys of <see cref="Conditions"/>.</param>
    /// <returns>Null if the conditions hold for these entries.</returns>
    public BatchOperation? Otherwise(IEnumerable<KeyValueEntry?> entries)
    {
        foreach (var (condition, entry) in batch.If.Zip(entries))
        {
            if (!condition.HoldsOf(entry))
            {
                var unchanged = Compare.ModifyRevision(condition.Key, CompareRelation.Equal, entry?.ModifyRevision ?? default);
                return Protect([unchanged], batch.Else);
            }
        }

        return null;
    }

    /// <summary>The caller's result when the operations have run.</summary>
    public WriteResult ResultOfSuccess(AppliedBatch applied) => operation switch
    {
        BatchOperation => applied,
        AddOperation or AppendOperation or MaxOperation => new AppliedNumber(applied.Revision, applied.Results[0].Number!.Value),
        _ => new Applied(applied.Revision),
    };

    /// <summary>The caller's result when the lock is held, but one of the caller's conditions is not met.</summary>
    public WriteResult ResultOfUnmet(AppliedBatch failed)
    {
        if (operation is CompareAndSetOperation)
        {
            return new Rejected(RejectionReason.PreconditionFailed, "the key does not have the expected value")
            {
                Revision = failed.Revision,
            };
        }

        return ReadsLock ? failed with { Results = failed.Results[..^1] } : failed;
    }

    /// <summary>The caller's result when the lock is not held.</summary>
    public Rejected ResultOfLoss(AppliedBatch failed) =>
        new(RejectionReason.FencingTokenStale, $"the holder with token {guard.Token} does not have '{guard.Name}' any more")
        {
            Revision = failed.Revision,
        };

    private static BatchOperation? AsBatch(WriteOperation operation) => operation switch
    {
        BatchOperation batch => batch,
        PutOperation or DeleteOperation or AddOperation or AppendOperation or MaxOperation => BatchOperation.Of(null, [operation]),
        CompareAndSetOperation set => BatchOperation.Of(
            [set.Expected is { } expected ? Compare.ValueEquals(set.Key, expected) : Compare.Absent(set.Key)],
            [new PutOperation(set.Key, set.Value)]),
        _ => null,
    };

    // Shards also get the token if the acquisition has raised it. That fences former holders which write with the name and token alone.
    private BatchOperation Protect(ImmutableArray<Compare> conditions, ImmutableArray<WriteOperation> steps) => batch with
    {
        If = [.. conditions, .. Holding.Conditions],
        Then = steps,
        Else = [],
        Guard = identity.RaisesToken ? guard with { Lock = null } : null,
    };
}
