using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MultiDc.Backup;

namespace MultiDc.CommandLine.Loading;

/// <summary>Sorts any number of small records. What does not fit into memory goes to sorted runs in a temporary file.</summary>
/// <param name="runLength">How many records are kept in memory.</param>
internal sealed class ExternalSorter<T>(int runLength) : IDisposable
    where T : unmanaged, IComparable<T>
{
    private readonly List<T> newest = [];
    private FileStream? file;
    private int runs;

    public long Count => ((long)runs * runLength) + newest.Count;

    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public void Add(T record)
    {
        newest.Add(record);
        if (newest.Count < runLength)
        {
            return;
        }

        newest.Sort();
        file ??= TemporaryFile.Open(Path.GetTempPath(), bufferBytes: 0);
        file.Write(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(newest)));
        newest.Clear();
        runs++;
    }

    /// <summary>All records in order. It can be called again, but nothing may be added any more.</summary>
    public IEnumerable<T> Read()
    {
        newest.Sort();
        var heads = new PriorityQueue<IEnumerator<T>, T>();
        foreach (var run in Enumerable.Range(0, runs).Select(ReadRun).Append(newest))
        {
            Advance(run.GetEnumerator());
        }

        while (heads.TryDequeue(out var run, out var record))
        {
            yield return record;
            Advance(run);
        }

        void Advance(IEnumerator<T> run)
        {
            if (run.MoveNext())
            {
                heads.Enqueue(run, run.Current);
            }
        }
    }

    public void Dispose() => file?.Dispose();

    // The buffers of all runs together are as large as one run.
    private IEnumerable<T> ReadRun(int run)
    {
        var buffer = new T[Math.Max(1, runLength / runs)];
        for (var done = 0; done < runLength; done += buffer.Length)
        {
            var count = Math.Min(buffer.Length, runLength - done);
            file!.Position = (((long)run * runLength) + done) * Unsafe.SizeOf<T>();
            file.ReadExactly(MemoryMarshal.AsBytes(buffer.AsSpan(0, count)));
            for (var i = 0; i < count; i++)
            {
                yield return buffer[i];
            }
        }
    }
}
