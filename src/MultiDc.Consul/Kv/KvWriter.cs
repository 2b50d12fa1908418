using MultiDc.Access;

namespace MultiDc.Consul.Kv;

/// <summary>What came of a transaction. With errors it has changed nothing.</summary>
internal sealed record KvOutcome(IReadOnlyList<KvResult> Results, IReadOnlyList<KvError> Errors, ulong Revision);

/// <summary>Commits transactions: reads their keys, lets <see cref="Transaction"/> decide, and writes unless a key has changed.</summary>
internal sealed class KvWriter(Store store)
{
    public const int MaxOperations = 128;

    // Their values are paid for only when they have come.
    private const int ReadsAtOnce = 16;

    // Each lost attempt means that another writer has won.
    private const int MaxAttempts = 100;

    /// <param name="operations">The operations.</param>
    /// <param name="rights">The visitor's rights.</param>
    /// <param name="memory">Pays for what is read.</param>
    /// <param name="needsResults">False if only success matters. Then writers of one key do not disturb each other.</param>
    public async Task<KvOutcome> RunAsync(IReadOnlyList<KvOperation> operations, Rights rights, MemoryShare memory, bool needsResults)
    {
        foreach (var operation in operations.Where(static one => one.Verb != KvVerb.GetTree))
        {
            rights.Require(operation.Right, StoredKeys.Kv + operation.Key);
        }

        var bodyBytes = memory.TakenBytes;
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            // The first attempt reads in this datacenter, which saves a round trip. Only the conditions of a write can confirm that.
            var isGuess = attempt == 0 && operations.Any(static one => one.Right == AccessRight.Write);
            memory.KeepOnly(bodyBytes);
            var (read, revision) = await ReadAsync(operations, isGuess ? ReadLevel.Local : ReadLevel.Linearizable, rights, memory);
            var isList = operations is [{ Verb: KvVerb.GetTree }];
            RequireFew(isList ? 0 : read.Count);
            var transaction = new Transaction(operations, read, rights);
            WriteOperation[] writes = [.. transaction.Writes()];
            if (writes.Length == 0 && isGuess)
            {
                continue;
            }

            // One read is one moment. Several are if none has changed. A tree alone is as much of one as a list is.
            if (writes.Length > 0 || (read.Count > 1 && !isList))
            {
                Compare[] conditions = isGuess && !needsResults && operations is [{ Verb: KvVerb.Set or KvVerb.Delete } only]
                    && !transaction.TouchesLock
                    ? [Compare.Absent(StoredKeys.Bytes(StoredKeys.Lock + only.Key))]
                    : ConditionsOf(transaction, attempt);
                RequireFew(writes.Length);
                if (await store.CommitAsync(conditions, writes) is not { Succeeded: true } committed)
                {
                    continue;
                }

                revision = committed.Revision.Value;
            }

            return new(
                [.. transaction.Results.Select(one => one with { Entry = one.Entry.CommittedAt(revision) })], transaction.Errors, revision);
        }

        throw RefusedException.Failed($"others have changed these keys {MaxAttempts} times in a row. Nothing was written. Try again");
    }

    /// <summary>Deletes all keys with a prefix. That is one moment only for as many keys as fit into a batch.</summary>
    public async Task<ulong> DeleteTreeAsync(string prefix, Rights rights)
    {
        rights.Require(AccessRight.Write, StoredKeys.Kv + prefix);
        var (revision, deletions) = (0UL, new List<WriteOperation>());
        await store.ScanAsync(
            StoredKeys.Kv + prefix,
            (key, _) =>
            {
                // It may be locked after the scan.
                deletions.AddRange(StoredKeys.Delete(key), StoredKeys.Delete(StoredKeys.Lock + key[StoredKeys.Kv.Length..]));
                return deletions.Count < BatchOperation.MaxOperations ? Task.CompletedTask : CommitAsync();
            },
            CancellationToken.None);
        await (deletions.Count > 0 ? CommitAsync() : Task.CompletedTask);
        return revision;

        async Task CommitAsync()
        {
            revision = (await store.CommitAsync([], deletions)).Revision.Value;
            deletions.Clear();
        }
    }

    private async Task<(Dictionary<string, KeyValueEntry?> Read, ulong Revision)> ReadAsync(
        IReadOnlyList<KvOperation> operations, ReadLevel level, Rights rights, MemoryShare memory)
    {
        var read = new Dictionary<string, KeyValueEntry?>();
        foreach (var prefix in operations.Where(static one => one.IsOfTree)
            .SelectMany(one => rights.Narrow(StoredKeys.Kv + one.Key)).Distinct())
        {
            await store.ScanAsync(prefix, (key, entry) => read[key] = memory.Take(entry), CancellationToken.None);
        }

        var revision = 0UL;
        foreach (var keys in operations.SelectMany(Transaction.KeysOf).Distinct().Chunk(ReadsAtOnce))
        {
            foreach (var (key, served) in keys.Zip(await Task.WhenAll(keys.Select(key => store.GetAsync(key, level)))))
            {
                (read[key], revision) = (served.Entry is { } entry ? memory.Take(entry) : null, Math.Max(revision, served.Revision.Value));
            }
        }

        return (read, revision);
    }

    // They take turns, because the loose ones never hold after a native client has written over a lock.
    private static Compare[] ConditionsOf(Transaction transaction, int attempt) =>
        attempt % 2 == 0 && transaction.LooseConditions().ToArray() is { Length: <= BatchOperation.MaxCompares } loose
            ? loose : [.. transaction.Conditions()];

    private static void RequireFew(int keys)
    {
        if (keys > MaxOperations)
        {
            throw RefusedException.TooLarge($"the transaction touches {keys} keys; at most {MaxOperations} are allowed. "
                + "Each key of a tree counts, and a lock up to three times");
        }
    }
}
