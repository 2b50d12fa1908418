namespace MultiDc.Backup;

/// <summary>Applies changes to the entries of a keyspace, which it gets in key order.</summary>
internal sealed class PartMerge : IDisposable
{
    private readonly IEnumerator<BackupEntry> next;
    private readonly PartWriter writer;
    private bool hasNext;

    /// <param name="changes">The last change of each changed key, in key order.</param>
    /// <param name="writer">Gets the result.</param>
    public PartMerge(IEnumerable<BackupEntry> changes, PartWriter writer)
    {
        (next, this.writer) = (changes.GetEnumerator(), writer);
        hasNext = next.MoveNext();
    }

    /// <summary>Adds a part of the writer's folder. One without changes stays as it is, and is not read.</summary>
    public void Add(BackupFolder folder, BackupPart part)
    {
        if (writer.IsBetweenParts && (!hasNext || next.Current.Key.Span.SequenceCompareTo(part.Last) > 0))
        {
            writer.Keep(part);
        }
        else
        {
            Add(folder.Read(part));
        }
    }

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

    public void Finish()
    {
        WriteChangesBefore(null);
        writer.Finish();
    }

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
            writer.Add(entry);
        }
    }
}
