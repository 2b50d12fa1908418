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

    private const int FreeAttempts = 3;

    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(2);

    // Those who keep losing take turns by their first key. Then only one of each gateway competes. The connections bound how many wait.
    private readonly SemaphoreSlim[] turns = [.. Enumerable.Range(0, 256).Select(static _ => new SemaphoreSlim(1))];

    /// <param name="operations">The operations.</param>
    /// <param name="rights">The visitor's rights.</param>
    /// <param name="memory">Pays for what is read.</param>
    /// <param name="needsResults">False if only success matters. Then writers of one key do not disturb each other.</param>
    /// <param name="aborted">Ends it between two attempts.</param>
    public async Task<KvOutcome> RunAsync(
        IReadOnlyList<KvOperation> operations, Rights rights, MemoryShare memory, bool needsResults, CancellationToken aborted)
    {
        foreach (var operation in operations.Where(static one => one.Verb != KvVerb.GetTree))
        {
            rights.Require(operation.Right, StoredKeys.Kv + operation.Key);
        }

        var bodyBytes = memory.TakenBytes;
        if (await TryAsync(0, FreeAttempts) is { } outcome)
        {
            return outcome;
        }

        memory.KeepOnly(bodyBytes);
        var turn = turns[(uint)operations.Select(static one => one.Key).Min(StringComparer.Ordinal)!.GetHashCode() % turns.Length];
        if (!await turn.WaitAsync(LongestWait, aborted))
        {
            throw RefusedException.Failed("overloaded: too many others wait to change these keys. Nothing was written. Try again");
        }

        try
        {
            return await TryAsync(FreeAttempts, MaxAttempts) ?? throw RefusedException.Failed(
                $"others have changed these keys {MaxAttempts} times in a row. Nothing was written. Try again");
        }
        finally
        {
            turn.Release();
        }

        async Task<KvOutcome?> TryAsync(int first, int end)
        {
            KvOutcome? done = null;
            for (var attempt = first; done is null && attempt < end; attempt++)
            {
                memory.KeepOnly(bodyBytes);
                aborted.ThrowIfCancellationRequested();
                done = await AttemptAsync(operations, rights, memory, needsResults, attempt);
            }

            return done;
        }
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

    // Null if something has changed between the read and the write.
    private async Task<KvOutcome?> AttemptAsync(
        IReadOnlyList<KvOperation> operations, Rights rights, MemoryShare memory, bool needsResults, int attempt)
    {
        // The first attempt reads in this datacenter, which saves a round trip. Only the conditions of a write can confirm that.
        var isGuess = attempt == 0 && operations.Any(static one => one.Right == AccessRight.Write);
        var read = new Dictionary<string, KeyValueEntry?>();

        var deletesPrefixes = operations.Any(static one => one.IsOfTree)
            && operations.Sum(static one => one.Verb is KvVerb.DeleteTree or KvVerb.Lock ? 2 : 1) <= MaxOperations;
        var counts = await ReadTreesAsync(Transaction.TreesOf(operations, deletesPrefixes), read, rights, memory);
        var revision = await ReadKeysAsync(operations, read, isGuess ? ReadLevel.Local : ReadLevel.Linearizable, memory);
        RequireFew(read.Count + counts.Count);
        var transaction = new Transaction(operations, read, rights, deletesPrefixes);
        WriteOperation[] writes = [.. transaction.Writes()];
        if (writes.Length == 0 && isGuess)
        {
            return null;
        }

        // One read is one moment. Several are if none has changed.
        if (writes.Length > 0 || read.Count + counts.Count > 1)
        {
            Compare[] conditions = isGuess && !needsResults && operations is [{ Verb: KvVerb.Set or KvVerb.Delete } only]
                && !transaction.TouchesLock
                ? [Compare.Absent(StoredKeys.Bytes(StoredKeys.Lock + only.Key))]
                : [.. ConditionsOf(transaction, attempt, BatchOperation.MaxCompares - counts.Count), .. counts];
            RequireFew(writes.Length);
            if (await CommitAsync(conditions, writes) is not { Succeeded: true } committed)
            {
                return null;
            }

            revision = committed.Revision.Value;
        }

        return new(
            [.. transaction.Results.Select(one => one with { Entry = one.Entry.CommittedAt(revision) })], transaction.Errors, revision);
    }

    private async Task<AppliedBatch> CommitAsync(Compare[] conditions, WriteOperation[] writes)
    {
        try
        {
            return await store.CommitAsync(conditions, writes);
        }
        catch (RefusedException refusal) when (refusal.Reason == RejectionReason.OutOfRange)
        {
            throw RefusedException.TooLarge($"{refusal.Message}. Delete a large tree with ?recurse");
        }
    }

    // Returns the conditions that the trees have no further keys.
    private async Task<List<Compare>> ReadTreesAsync(
        IEnumerable<string> trees, Dictionary<string, KeyValueEntry?> read, Rights rights, MemoryShare memory)
    {
        string[] all = [.. trees.SelectMany(tree => rights.Narrow(StoredKeys.Kv + tree))];
        var counts = new List<Compare>();
        foreach (var prefix in Rights.Outermost(all))
        {
            var count = 0;
            await store.ScanAsync(
                prefix,
                hasValues: true,
                entry =>
                {
                    RequireFew(++count);
                    _ = Store.TextOf(entry.Key) is { } key && read.TryAdd(key, memory.Take(entry));
                    return Task.CompletedTask;
                },
                CancellationToken.None);
            counts.Add(Compare.KeyCount(StoredKeys.Bytes(prefix), count));
        }

        return counts;
    }

    private async Task<ulong> ReadKeysAsync(
        IReadOnlyList<KvOperation> operations, Dictionary<string, KeyValueEntry?> read, ReadLevel level, MemoryShare memory)
    {
        var revision = 0UL;
        foreach (var keys in operations.SelectMany(Transaction.KeysOf).Except(read.Keys).Chunk(ReadsAtOnce))
        {
            foreach (var (key, served) in keys.Zip(await Task.WhenAll(keys.Select(key => store.GetAsync(key, level)))))
            {
                (read[key], revision) = (served.Entry is { } entry ? memory.Take(entry) : null, Math.Max(revision, served.Revision.Value));
            }
        }

        return revision;
    }

    // They take turns, because the loose ones never hold after a native client has written over a lock.
    private static Compare[] ConditionsOf(Transaction transaction, int attempt, int room) =>
        attempt % 2 == 0 && transaction.LooseConditions().ToArray() is var loose && loose.Length <= room
            ? loose : [.. transaction.Conditions()];

    private static void RequireFew(int keys)
    {
        if (keys > MaxOperations)
        {
            throw RefusedException.TooLarge($"the transaction touches {keys} keys or more; at most {MaxOperations} are allowed. "
                + "A tree that is read counts with each of its keys, and a lock up to three times");
        }
    }
}
