namespace MultiDc.Backup;

/// <summary>Applies changes to the parts of a keyspace. Parts without changes stay as they are, and are not read.</summary>
internal static class PartMerge
{
    /// <summary>Writes the result to the writer, and calls back for each part that stays.</summary>
    /// <param name="folder">The folder of the parts.</param>
    /// <param name="parts">The parts, in key order.</param>
    /// <param name="changes">The last change of each changed key, in key order.</param>
    /// <param name="writer">Gets the entries of all other parts.</param>
    /// <param name="keep">Gets the parts that stay.</param>
    public static void Run(
        BackupFolder folder, IEnumerable<BackupPart> parts, IEnumerable<BackupEntry> changes, PartWriter writer, Action<BackupPart> keep)
    {
        using var next = changes.GetEnumerator();
        var hasNext = next.MoveNext();
        foreach (var part in parts)
        {
            if (writer.IsBetweenParts && (!hasNext || next.Current.Key.Span.SequenceCompareTo(part.Last) > 0))
            {
                keep(part);
                continue;
            }

            foreach (var entry in folder.Read(part))
            {
                AddChangesBefore(entry.Key);
                var isChanged = hasNext && next.Current.Key.Span.SequenceEqual(entry.Key.Span);

                // The key may have been read after it was changed.
                Add(isChanged && next.Current.Revision >= entry.Revision ? next.Current : entry);
                hasNext = isChanged ? next.MoveNext() : hasNext;
            }
        }

        AddChangesBefore(null);
        writer.Finish();

        void AddChangesBefore(ReadOnlyMemory<byte>? key)
        {
            while (hasNext && (key is not { } end || next.Current.Key.Span.SequenceCompareTo(end.Span) < 0))
            {
                Add(next.Current);
                hasNext = next.MoveNext();
            }
        }

        void Add(in BackupEntry entry)
        {
            if (entry.Value is not null)
            {
                writer.Add(entry);
            }
        }
    }
}
