using System.Runtime.InteropServices;
using MultiDc.Client.Files;

namespace MultiDc.CommandLine.Loading;

/// <summary>Sorts any number of small records. What does not fit into memory goes to sorted runs in temporary files.</summary>
/// <param name="runLength">How many records are kept in memory.</param>
internal sealed class ExternalSorter<T>(int runLength) : IDisposable
    where T : unmanaged, IComparable<T>
{
    private readonly List<T> newest = [];
    private readonly SortedRuns<T> runs = new(Comparer<T>.Default, new(Write, Read), Path.GetTempPath());

    public long Count { get; private set; }

    /// <exception cref="IOException">A temporary file cannot be written.</exception>
    public void Add(T record)
    {
        newest.Add(record);
        Count++;
        if (newest.Count == runLength)
        {
            runs.Add(newest);
            newest.Clear();
        }
    }

    /// <summary>All records in order. It can be called again, but nothing may be added any more.</summary>
    public IEnumerable<T> Read() => runs.Read(newest);

    public void Dispose() => runs.Dispose();

    private static void Write(BinaryWriter writer, T record) => writer.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in record)));

    private static T Read(BinaryReader reader)
    {
        T record = default;
        reader.ReadExactly(MemoryMarshal.AsBytes(new Span<T>(ref record)));
        return record;
    }
}
