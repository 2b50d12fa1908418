using System.Buffers;

namespace MultiDc.Backup;

/// <summary>Finds the last change of each key. What does not fit into memory goes to sorted runs, which are merged once.</summary>
/// <param name="folder">For the files of the runs.</param>
/// <param name="memoryBytes">About how much to keep in memory.</param>
internal sealed class ChangeSorter(string folder, long memoryBytes = ChangeSorter.UsualMemoryBytes) : IDisposable
{
    public const long UsualMemoryBytes = 64 * 1024 * 1024;

    // What the dictionary needs for an entry.
    private const int OverheadBytes = 192;

    private readonly Dictionary<ReadOnlyMemory<byte>, BackupEntry> last = new(KeyEquality.Instance);
    private readonly List<FileStream> runs = [];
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
            WriteRun();
        }
    }

    /// <summary>The result, in key order.</summary>
    /// <exception cref="BackupDamagedException">The disk has changed a run.</exception>
    public IEnumerable<BackupEntry> Read()
    {
        var heads = new PriorityQueue<IEnumerator<BackupEntry>, BackupEntry>(Comparer<BackupEntry>.Create(static (one, other) =>
            one.Key.Span.SequenceCompareTo(other.Key.Span) is not 0 and var order ? order : other.Revision.CompareTo(one.Revision)));
        foreach (var run in runs.Select(ReadRun).Append(Sort()))
        {
            Advance(run.GetEnumerator());
        }

        for (ReadOnlyMemory<byte> before = default; heads.TryDequeue(out var run, out var entry); before = entry.Key)
        {
            if (!entry.Key.Span.SequenceEqual(before.Span))
            {
                yield return entry;
            }

            Advance(run);
        }

        void Advance(IEnumerator<BackupEntry> run)
        {
            if (run.MoveNext())
            {
                heads.Enqueue(run, run.Current);
            }
        }
    }

    public void Dispose() => runs.ForEach(static run => run.Dispose());

    private static IEnumerable<BackupEntry> ReadRun(FileStream run)
    {
        run.Position = 0;
        for (var length = run.Length; run.Position < length;)
        {
            yield return EntryCodec.Read(run) ?? throw new BackupDamagedException($"the disk has changed the temporary file {run.Name}");
        }
    }

    private IEnumerable<BackupEntry> Sort() => last.Values.OrderBy(static entry => entry.Key, KeyEquality.Instance);

    private void WriteRun()
    {
        runs.Add(TemporaryFile.Open(folder));
        var encoded = new ArrayBufferWriter<byte>();
        foreach (var entry in Sort())
        {
            EntryCodec.Write(encoded, entry);
            runs[^1].Write(encoded.WrittenSpan);
            encoded.ResetWrittenCount();
        }

        last.Clear();
        bytes = 0;
    }
}
