using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Kv;

/// <summary>Why an operation has failed. The texts are Consul's, because clients compare them.</summary>
internal sealed record KvError(int OpIndex, string What)
{
    /// <summary>True if the session to lock with does not exist.</summary>
    public bool IsOfSession => What.StartsWith("invalid session", StringComparison.Ordinal) || What == "missing session";
}

/// <summary>An entry that an operation returns. Only reads return its value.</summary>
internal sealed record KvResult(KvEntry Entry, bool HasValue);

/// <summary>
/// Runs operations on entries that were read, and says what must be written. Pure. The writes count only if these entries have not changed.
/// </summary>
internal sealed class Transaction
{
    private readonly IReadOnlyList<KvOperation> operations;
    private readonly IReadOnlyDictionary<string, KeyValueEntry?> read;
    private readonly Rights rights;
    private readonly Dictionary<string, KvEntry?> before;
    private readonly Dictionary<string, KvEntry?> entries;
    private readonly Dictionary<string, Hold> holds = [];
    private readonly string[] cleared;

    /// <param name="operations">The operations.</param>
    /// <param name="read">The entries of <see cref="KeysOf"/> and those of <see cref="TreesOf"/>, by their stored keys.</param>
    /// <param name="rights">The visitor's rights, for sessions.</param>
    /// <param name="deletesPrefixes">True if the store deletes trees by itself, so that they need not be read.</param>
    public Transaction(
        IReadOnlyList<KvOperation> operations, IReadOnlyDictionary<string, KeyValueEntry?> read, Rights rights, bool deletesPrefixes)
    {
        cleared = !deletesPrefixes ? []
            : Rights.Outermost([.. operations.Where(static one => one.Verb == KvVerb.DeleteTree).Select(static one => one.Key)]);
        (this.operations, this.read, this.rights) = (operations, read, rights);
        before = read.Where(static one => one.Key.StartsWith(StoredKeys.Kv, StringComparison.Ordinal)).ToDictionary(
            static one => one.Key[StoredKeys.Kv.Length..], static one => one.Value is { } entry ? KvEntry.Of(one.Key, entry) : null);
        entries = new(before);
        for (var index = 0; index < operations.Count; index++)
        {
            if (Run(operations[index]) is { } problem)
            {
                Errors.Add(new(index, problem));
            }
        }
    }

    public List<KvResult> Results { get; } = [];

    public List<KvError> Errors { get; } = [];

    /// <summary>
    /// True if a key has been locked before. Then it has a key under <see cref="StoredKeys.Lock"/>, unless a native client wrote it.
    /// </summary>
    public bool TouchesLock => before.Values.Any(static entry => entry?.Value.LockIndex > 0);

    /// <summary>The stored keys that an operation depends on, besides those of a tree.</summary>
    public static IEnumerable<string> KeysOf(KvOperation operation) => operation switch
    {
        { IsOfTree: true } => [],
        { Verb: KvVerb.Lock } when Session.ParseId(operation.Session) is { } id =>
            [StoredKeys.Kv + operation.Key, StoredKeys.OfSession(id), StoredKeys.Delay + operation.Key],
        { Verb: KvVerb.Unlock }
            when Session.ParseId(operation.Session) is { } id => [StoredKeys.Kv + operation.Key, StoredKeys.OfSession(id)],
        _ => [StoredKeys.Kv + operation.Key],
    };

    /// <summary>The trees that must be read.</summary>
    public static IEnumerable<string> TreesOf(IReadOnlyList<KvOperation> operations, bool deletesPrefixes) => operations
        .Where((one, at) => one.IsOfTree && !(deletesPrefixes && operations.Take(at + 1)
            .Any(earlier => earlier.Verb == KvVerb.DeleteTree && one.Key.StartsWith(earlier.Key, StringComparison.Ordinal))))
        .Select(static one => one.Key);

    /// <summary>That nothing which was read has changed. A session may have been renewed.</summary>
    public IEnumerable<Compare> Conditions() => read.Select(static one => one.Key.StartsWith(StoredKeys.Session, StringComparison.Ordinal)
        ? CreatedAsRead(one.Key, one.Value)
        : Store.Unchanged(one.Key, one.Value));

    /// <summary>
    /// The same, but others may have set a key that is only written over. Its lock must be as read, and its result needs its CreateIndex.
    /// </summary>
    public IEnumerable<Compare> LooseConditions() => read.Zip(Conditions(), (one, strict) =>
        one.Key.StartsWith(StoredKeys.Kv, StringComparison.Ordinal) && one.Key[StoredKeys.Kv.Length..] is var key && IsWrittenOver(key)
            ? IsCleared(key) && !IsCounted(key) ? []
                : [.. LockedAsRead(StoredKeys.Bytes(StoredKeys.Lock + key), before[key]), CreatedAsRead(one.Key, one.Value)]
            : (Compare[])[strict]).SelectMany(static conditions => conditions);

    public IEnumerable<WriteOperation> Writes()
    {
        foreach (var prefix in Errors.Count == 0 ? cleared : [])
        {
            yield return new DeletePrefixOperation(StoredKeys.Bytes(StoredKeys.Kv + prefix));
            yield return new DeletePrefixOperation(StoredKeys.Bytes(StoredKeys.Lock + prefix));
        }

        foreach (var (key, now) in entries.Where(one => Errors.Count == 0 && !ReferenceEquals(one.Value, Replaced(one.Key))))
        {
            var (storedKey, lockKey, was) =
                (StoredKeys.Bytes(StoredKeys.Kv + key), StoredKeys.Bytes(StoredKeys.Lock + key), Replaced(key)?.Value);
            yield return now is null ? new DeleteOperation(storedKey) : new PutOperation(storedKey, now.Value.Encode());
            if (now is not { Value.LockIndex: > 0 })
            {
                if (was?.LockIndex > 0)
                {
                    yield return new DeleteOperation(lockKey);
                }
            }
            else if ((now.Value.Session, now.Value.LockIndex) != (was?.Session, was?.LockIndex))
            {
                yield return new PutOperation(lockKey, now.Value.Session is null ? [] : StoredJson.Write(holds[key]));
            }
        }
    }

    private static Compare CreatedAsRead(string key, KeyValueEntry? entry) =>
        Compare.CreateRevision(StoredKeys.Bytes(key), CompareRelation.Equal, entry?.CreateRevision ?? default);

    // Each change of a lock writes both its keys.
    private static Compare[] LockedAsRead(byte[] lockKey, KvEntry? entry) => entry is { Value.LockIndex: > 0 }
        ? [Compare.Exists(lockKey), Compare.ModifyRevision(lockKey, CompareRelation.Less, new(entry.ModifyIndex + 1))]
        : [Compare.Absent(lockKey)];

    private bool IsCleared(string key) => Array.Exists(cleared, prefix => key.StartsWith(prefix, StringComparison.Ordinal));

    // A count shows that no key was created only if those that were counted are still there.
    private bool IsCounted(string key) =>
        TreesOf(operations, deletesPrefixes: true).Any(tree => key.StartsWith(tree, StringComparison.Ordinal));

    // What the write of a key finds. The trees are deleted first.
    private KvEntry? Replaced(string key) => IsCleared(key) ? null : before[key];

    private bool IsWrittenOver(string key) => (IsCleared(key) || !ReferenceEquals(entries[key], before[key]))
        && operations.Where(one => one.IsOfTree ? key.StartsWith(one.Key, StringComparison.Ordinal) : one.Key == key).ToArray()
            is [{ Verb: KvVerb.Set }] or [{ Verb: KvVerb.Delete or KvVerb.DeleteTree }, ..];

    // Returns why it fails.
    private string? Run(KvOperation operation)
    {
        var (key, entry) = (operation.Key, entries.GetValueOrDefault(operation.Key));
        var isHeldByCaller = entry?.Value.Session is { } holder && holder == Session.ParseId(operation.Session);
        return operation.Verb switch
        {
            KvVerb.Get => entry is null ? $"key \"{key}\" doesn't exist" : Return(entry, hasValue: true),
            KvVerb.GetOrEmpty => Return(entry ?? new(key, new(default), 0, 0), hasValue: true),
            KvVerb.GetTree => ForTree(key, one => Return(one, hasValue: true)),
            KvVerb.CheckIndex => entry is null ? $"failed to check index, key \"{key}\" doesn't exist"
                : entry.ModifyIndex == operation.Index ? Return(entry)
                : $"failed index check for key \"{key}\", current modify index {entry.ModifyIndex} != {operation.Index}",
            KvVerb.CheckSession => entry is null ? $"failed to check session, key \"{key}\" doesn't exist"
                : isHeldByCaller || (entry.Value.Session is null && operation.Session.Length == 0) ? Return(entry)
                : $"failed session check for key \"{key}\", current session \"{entry.Value.Session}\" != \"{operation.Session}\"",
            KvVerb.CheckNotExists => entry is null ? null : $"key \"{key}\" exists",
            KvVerb.Cas when (entry?.ModifyIndex ?? 0) != operation.Index => $"failed to set key \"{key}\", index is stale",
            KvVerb.Set or KvVerb.Cas => Set(operation, entry?.Value.LockIndex ?? 0, entry?.Value.Session),
            KvVerb.Lock or KvVerb.Unlock when operation.Session.Length == 0 => "missing session",
            KvVerb.Lock => Acquire(operation, entry, isHeldByCaller),
            KvVerb.Unlock => FindSession(operation) is not null && isHeldByCaller ? Set(operation, entry!.Value.LockIndex, null)
                : $"failed to unlock key \"{key}\", lock isn't held, or is held by another session",
            KvVerb.DeleteCas when entry is not null
                && entry.ModifyIndex != operation.Index => $"failed to delete key \"{key}\", index is stale",
            KvVerb.DeleteTree => ForTree(key, one => Delete(one.Key)),
            _ => Delete(key),
        };
    }

    private string? Acquire(KvOperation operation, KvEntry? entry, bool isHeldByCaller)
    {
        if (FindSession(operation) is not var (id, session))
        {
            return $"invalid session \"{operation.Session}\"";
        }

        if (entry?.Value.Session is not null && !isHeldByCaller)
        {
            return $"failed to lock key \"{operation.Key}\", lock is already held";
        }

        if (read[StoredKeys.Delay + operation.Key] is not null)
        {
            return $"failed to lock key \"{operation.Key}\" due to lock delay";
        }

        holds[operation.Key] = new(id, session.DeletesKeys, session.LockDelay);
        return Set(operation, (entry?.Value.LockIndex ?? 0) + (isHeldByCaller ? 0UL : 1), id);
    }

    private (Guid Id, Session Session)? FindSession(KvOperation operation)
    {
        if (Session.ParseId(operation.Session) is not { } id || read[StoredKeys.OfSession(id)] is not { } stored
            || StoredJson.Read<Session>(stored.Value) is not { } session)
        {
            return null;
        }

        session.RequireOwner(rights);
        return (id, session);
    }

    // The same value again is no change, so it wakes nobody.
    private string? Set(KvOperation operation, ulong lockIndex, Guid? session)
    {
        var (key, value) = (operation.Key, new KvValue(operation.Value, operation.Flags, lockIndex, session));
        if (entries[key]?.Value.IsSameAs(value) != true)
        {
            entries[key] = new(key, value, entries[key]?.CreateIndex ?? Replaced(key)?.CreateIndex ?? KvEntry.Pending, KvEntry.Pending);
        }

        return Return(entries[key]!);
    }

    private string? Delete(string key)
    {
        entries[key] = null;
        return null;
    }

    private string? ForTree(string prefix, Func<KvEntry, string?> run)
    {
        entries.Values.OfType<KvEntry>().Where(one => one.Key.StartsWith(prefix, StringComparison.Ordinal))
            .OrderBy(static one => one.Key, StringComparer.Ordinal).ToList().ForEach(one => run(one));
        return null;
    }

    private string? Return(KvEntry entry, bool hasValue = false)
    {
        Results.Add(new(entry, hasValue));
        return null;
    }
}
