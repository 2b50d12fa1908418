using System.Collections.Immutable;

namespace MultiDc.Storage;

/// <summary>The backlog of a <see cref="MemoryLog"/>. Immutable.</summary>
/// <param name="Start">The entry before the first one.</param>
/// <param name="Entries">Contiguous entries.</param>
/// <param name="SizeBytes">Their size.</param>
internal sealed record MemoryBacklog(EntryId Start, ImmutableList<LogEntry> Entries, long SizeBytes)
{
    public static MemoryBacklog EmptyAt(SnapshotMetadata start) => new(start.LastIncluded, [], 0);

    /// <summary>Adds entries that were compacted, and drops those up to the index.</summary>
    public MemoryBacklog Keep(IReadOnlyList<LogEntry> added, LogIndex keepAfter)
    {
        var all = Entries.AddRange(added);
        var dropped = all.TakeWhile(entry => entry.Index <= keepAfter).ToList();
        return new(
            dropped is [.., var last] ? last.Id : Start, all.RemoveRange(0, dropped.Count), SizeBytes + BytesOf(added) - BytesOf(dropped));
    }

    public BacklogPage? Read(LogIndex after, long maxBytes)
    {
        if (after < Start.Index || after.Value - Start.Index.Value >= (ulong)Entries.Count)
        {
            return null;
        }

        var first = (int)(after.Value - Start.Index.Value);
        var (count, bytes) = (1, (long)Entries[first].SizeBytes);
        while (first + count < Entries.Count && (bytes += Entries[first + count].SizeBytes) <= maxBytes)
        {
            count++;
        }

        return new(first == 0 ? Start : Entries[first - 1].Id, Entries.GetRange(first, count));
    }

    private static long BytesOf(IEnumerable<LogEntry> entries) => entries.Sum(static entry => (long)entry.SizeBytes);
}
