namespace MultiDc.Backup;

/// <summary>Applies changes to the entries of a keyspace, which it gets in key order.</summary>
internal sealed class PartMerge : IDisposable
{
    private readonly IEnumerator<BackupEntry> next;
    private readonly Action<BackupEntry> write;
    private bool hasNext;

    /// <param name="changes">The last change of each changed key, in key order.</param>
    /// <param name="write">Gets the result, in key order.</param>
    public PartMerge(IEnumerable<BackupEntry> changes, Action<BackupEntry> write)
    {
        this.write = write;
        next = changes.GetEnumerator();
        hasNext = next.MoveNext();
    }

    /// <summary>True if a change that is not applied yet has this key or an earlier one.</summary>
    public bool HasChangesUpTo(ReadOnlySpan<byte> key) => hasNext && next.Current.Key.Span.SequenceCompareTo(key) <= 0;

    public void Add(IEnumerable<BackupEntry> entries)
    {
        foreach (var entry in entries)
        {
            WriteChangesBefore(entry.Key);
            var isChanged = hasNext && next.Current.Key.Span.SequenceEqual(entry.Key.Span);

            // The key may have been read after it was changed.
            Write(isChanged && next.Current.Revision >= entry.Revision ? next.Current : entry);
            hasNext = isChanged ? next.MoveNext() : hasNext;
        }
    }

    public void Finish() => WriteChangesBefore(null);

    public void Dispose() => next.Dispose();

    private void WriteChangesBefore(ReadOnlyMemory<byte>? key)
    {
        while (hasNext && (key is not { } end || next.Current.Key.Span.SequenceCompareTo(end.Span) < 0))
        {
            Write(next.Current);
            hasNext = next.MoveNext();
        }
    }

    private void Write(in BackupEntry entry)
    {
        if (entry.Value is not null)
        {
            write(entry);
        }
    }
}
