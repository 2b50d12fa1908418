namespace MultiDc.Server.StateMachine;

/// <summary>What a log entry has changed in one key. Key and value may share the memory of that entry.</summary>
/// <param name="Revision">The index of the entry.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The new value. Null if the key was deleted.</param>
/// <param name="CreateRevision">The revision that created the key. Zero if it was deleted.</param>
/// <param name="Version">The number of times that the key was written since then. Zero if it was deleted.</param>
/// <param name="PreviousRevision">The revision of the key's previous change. Null if the key was absent.</param>
/// <param name="Lease">The lease to which the key is bound.</param>
/// <param name="HeldBytes">The size of the memory that this change keeps in use. Null: only that of key and value.</param>
internal readonly record struct Change(
    Revision Revision, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, Revision CreateRevision, ulong Version, Revision? PreviousRevision, LeaseId Lease = default,
    int? HeldBytes = null)
{
    // The struct itself, and unused places of the ring.
    private const int OverheadBytes = 192;

    /// <summary>In the last change of a revision that is part of a transaction. If the part changes nothing, the key is empty.</summary>
    public TransactionPart? Transaction { get; init; }

    /// <summary>True if a client has deleted the key, even an absent one. False if its lease or time to live has ended.</summary>
    public bool IsRequestedDelete { get; init; }

    /// <summary>Such a delete changes nothing, so only a watch of deletes returns it.</summary>
    public bool IsDeleteOfAbsentKey => IsRequestedDelete && PreviousRevision is null;

    /// <summary>The approximate memory that the change uses.</summary>
    public int SizeBytes => (HeldBytes ?? Length) + OverheadBytes;

    /// <summary>The approximate size of the change in a reply.</summary>
    public int ToldBytes => Length + OverheadBytes;

    private int Length => Key.Length + (Value?.Length ?? 0);

    /// <summary>Notes that the revision, whose changes end the list, is part of a transaction.</summary>
    public static void Note(List<Change> changes, Revision revision, TransactionPart? part)
    {
        if (part is null)
        {
            return;
        }

        if (changes.Count == 0 || changes[^1].Revision != revision)
        {
            changes.Add(new(revision, default, null, default, 0, null));
        }

        changes[^1] = changes[^1] with { Transaction = part };
    }

    public static Change Of(Revision revision, WatchEvent told) => told.Entry is { } entry
        ? new(revision, told.Key, entry.Value, entry.CreateRevision, entry.Version, told.PreviousRevision, entry.Lease)
        : new(revision, told.Key, null, default, 0, told.PreviousRevision);

    public bool IsFor(WatchFilter filter) =>
        Key.IsEmpty ? filter.TellsTransactions : filter.Matches(Key.Span) && (filter.OnlyDeletes || !IsDeleteOfAbsentKey);

    /// <summary>The change with an empty value, if the watch does not need that.</summary>
    public Change AsToldTo(WatchFilter filter) =>
        Value is null || filter.NeedsValueOf(Key.Span) ? this : this with { Value = ReadOnlyMemory<byte>.Empty };

    public WatchEvent ToEvent() => new(Key, Value is { } value ? new(Key, value, CreateRevision, Revision, Version, Lease) : null, PreviousRevision);
}
