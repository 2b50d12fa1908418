namespace MultiDc.Server.StateMachine;

/// <summary>The changes of keys, for watchers: for each entry, what each key was before and is after it.</summary>
internal sealed partial class KeyValueStateMachine
{
    private readonly List<Change> changes = [];
    private readonly List<Change> deletesOfAbsentKeys = [];

    // Keys that the entry being applied has written, in the order of their first writes.
    private readonly List<WrittenKey> written = [];

    // Of the entry being applied.
    private TransactionPart? committedPart;

    private readonly record struct WrittenKey(
        ReadOnlyMemory<byte> Key, EntryHead? Before, EntryHead? After, ReadOnlyMemory<byte> Value, bool HasExpired);

    /// <summary>The change of the shard's size since the rows were last loaded.</summary>
    public ShardSize SizeChange { get; private set; }

    /// <summary>The entry after which <see cref="SizeChangeAtMark"/> is noted.</summary>
    public LogIndex MarkedIndex { get; set; }

    public ShardSize? SizeChangeAtMark { get; private set; }

    /// <summary>True if the loaded rows had no key. Every write needs a session, and only a newer session removes one.</summary>
    public bool WasNeverWritten { get; private set; }

    /// <summary>The number of times that the rows were loaded.</summary>
    public int Loads { get; private set; }

    /// <summary>The changes of the last applied batch of entries, key by key, in order.</summary>
    public IReadOnlyList<Change> Changes => changes;

    /// <summary>The deletes in that batch that found no key. A restore must not create these keys afterwards.</summary>
    public IReadOnlyList<Change> DeletesOfAbsentKeys => deletesOfAbsentKeys;

    /// <summary>Frees the memory of the last batch. Otherwise every idle replica would keep its last values.</summary>
    public void ForgetChanges()
    {
        const int usualRows = 512;
        changes.Clear();
        deletesOfAbsentKeys.Clear();
        if (changed.Capacity > 4 * usualRows)
        {
            changed.TrimExcess(usualRows);
            changes.Capacity = rows.Changes.Capacity = usualRows;
            deletesOfAbsentKeys.Capacity = 0;
        }
    }

    private void NoteWritten(
        ReadOnlyMemory<byte> key, EntryHead? before, EntryHead? after, ReadOnlyMemory<byte> value, bool isFirstChange = false,
        bool hasExpired = false)
    {
        // Only a batch operation can write a key more than once. Watchers see that as one change.
        if (!isFirstChange && batch.Count > 0 && IndexOfWritten(key) is var earlier and >= 0)
        {
            written[earlier] = written[earlier] with { After = after, Value = value };
            return;
        }

        written.Add(new(key, before, after, value, hasExpired));
    }

    private int IndexOfWritten(ReadOnlyMemory<byte> key) => written.FindIndex(one => one.Key.Span.SequenceEqual(key.Span));

    private void TellChanges(Revision revision)
    {
        foreach (var (key, before, after, value, hasExpired) in written)
        {
            SizeChange += new ShardSize((after is null ? 0 : 1) - (before is null ? 0 : 1), SizeOf(key, after) - SizeOf(key, before));
            rows.FreedBytes += Math.Max(0, SizeOf(key, before) - SizeOf(key, after));
            if (before is not null || after is not null)
            {
                LastChange = new(revision.Value);
                changes.Add(new(
                    revision, key, after is null ? (ReadOnlyMemory<byte>?)null : value, after?.CreateRevision ?? default,
                    after?.Version ?? 0, before?.ModifyRevision, after?.Lease ?? default)
                {
                    IsRequestedDelete = after is null && !hasExpired,
                });
            }
            else if (!hasExpired)
            {
                deletesOfAbsentKeys.Add(new(revision, key, null, default, 0, null) { IsRequestedDelete = true });
            }
        }

        written.Clear();
        Change.Note(changes, revision, committedPart);
        committedPart = null;
    }

    private static long SizeOf(ReadOnlyMemory<byte> key, EntryHead? entry) => entry is { } present ? key.Length + present.ValueBytes : 0;
}
