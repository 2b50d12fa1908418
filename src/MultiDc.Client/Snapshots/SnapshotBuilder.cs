using MultiDc.Client.Files;

namespace MultiDc.Client.Snapshots;

/// <summary>
/// Combines a scan with the changes since its first pages. Every page lies between those and the cut. A key that changed in that interval
/// therefore gets its last change, and any other key was scanned correctly.
/// </summary>
/// <param name="order">The order of the scan.</param>
/// <param name="memoryBytes">A larger scan goes to a temporary file.</param>
internal sealed class SnapshotBuilder(KeyOrder order, long memoryBytes) : IDisposable
{
    private readonly List<KeyValueEntry> scanned = [];
    private SpillFile<KeyValueEntry>? file;

    /// <summary>What the scanned entries would need in memory.</summary>
    public long Bytes { get; private set; }

    public void Add(KeyValueEntry entry)
    {
        Bytes += SnapshotFormats.SizeOf(entry.Key, entry);
        if (file is null && Bytes > memoryBytes)
        {
            file = new(SnapshotFormats.Entries, Path.GetTempPath());
            scanned.ForEach(file.Add);
            scanned.Clear();
        }

        if (file is null)
        {
            scanned.Add(entry);
        }
        else
        {
            file.Add(entry);
        }
    }

    /// <summary>Returns the entries at the cut, in the order of the scan.</summary>
    /// <param name="changes">The result of <see cref="ChangeBuffer.Read"/>.</param>
    public IEnumerable<KeyValueEntry> Build(IEnumerable<ShardChange> changes)
    {
        using var entries = (file?.Read() ?? scanned).GetEnumerator();
        var hasEntry = entries.MoveNext();
        foreach (var change in LastOfEachKey(changes))
        {
            while (hasEntry && order.Compare(entries.Current.Key, change.Key) is <= 0 and var position)
            {
                if (position < 0)
                {
                    yield return entries.Current;
                }

                hasEntry = entries.MoveNext();
            }

            if (change.Entry is { } changed)
            {
                yield return changed;
            }
        }

        for (; hasEntry; hasEntry = entries.MoveNext())
        {
            yield return entries.Current;
        }
    }

    public void Dispose() => file?.Dispose();

    private static IEnumerable<WatchEvent> LastOfEachKey(IEnumerable<ShardChange> changes)
    {
        ReadOnlyMemory<byte> previous = default;
        foreach (var (_, _, change) in changes)
        {
            if (!change.Key.Span.SequenceEqual(previous.Span))
            {
                yield return change;
            }

            previous = change.Key;
        }
    }
}
