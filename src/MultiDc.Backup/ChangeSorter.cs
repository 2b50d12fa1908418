using System.Buffers;
using MultiDc.Client.Files;

namespace MultiDc.Backup;

/// <summary>Finds the last change of each key. What does not fit into memory goes to sorted runs.</summary>
/// <param name="folder">For the files of the runs.</param>
/// <param name="memoryBytes">About how much to keep in memory.</param>
internal sealed class ChangeSorter(string folder, long memoryBytes = ChangeSorter.UsualMemoryBytes) : IDisposable
{
    public const long UsualMemoryBytes = 64 * 1024 * 1024;

    // What the dictionary needs for an entry.
    private const int OverheadBytes = 192;

    private static readonly Comparer<BackupEntry> NewestFirst = Comparer<BackupEntry>.Create(static (one, other) =>
        one.Key.Span.SequenceCompareTo(other.Key.Span) is not 0 and var order ? order : other.Revision.CompareTo(one.Revision));

    private readonly Dictionary<ReadOnlyMemory<byte>, BackupEntry> last = new(KeyEquality.Instance);
    private readonly SortedRuns<BackupEntry> runs = new(NewestFirst, FormatIn(folder), folder);
    private long bytes;

    /// <summary>Changes may come in any order.</summary>
    public void Add(in BackupEntry change)
    {
        if (last.TryGetValue(change.Key, out var known) && known.Revision > change.Revision)
        {
            return;
        }

        // Copies, because an entry shares the memory of all that was read with it.
        var own = change with { Key = change.Key.ToArray() };
        own = change.Value is { } value ? own with { Value = value.ToArray() } : own;
        bytes += EntryCodec.LengthOf(own) + (last.Remove(own.Key) ? -EntryCodec.LengthOf(known) : OverheadBytes);
        last.Add(own.Key, own);
        if (bytes > memoryBytes)
        {
            runs.Add(last.Values);
            last.Clear();
            bytes = 0;
        }
    }

    /// <summary>The result, in key order.</summary>
    /// <exception cref="BackupDamagedException">The disk has changed a run.</exception>
    public IEnumerable<BackupEntry> Read()
    {
        ReadOnlyMemory<byte> before = default;
        foreach (var entry in runs.Read(last.Values))
        {
            if (!entry.Key.Span.SequenceEqual(before.Span))
            {
                yield return entry;
            }

            before = entry.Key;
        }
    }

    public void Dispose() => runs.Dispose();

    private static SpillFormat<BackupEntry> FormatIn(string folder)
    {
        var encoded = new ArrayBufferWriter<byte>();
        return new(
            (writer, entry) =>
            {
                encoded.ResetWrittenCount();
                EntryCodec.Write(encoded, entry);
                writer.Write(encoded.WrittenSpan);
            },
            reader => EntryCodec.Read(reader.BaseStream)
                ?? throw new BackupDamagedException($"the disk has changed a temporary file in {folder}"));
    }
}
