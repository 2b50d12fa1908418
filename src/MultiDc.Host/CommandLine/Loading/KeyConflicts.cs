using System.IO.Hashing;

namespace MultiDc.CommandLine.Loading;

/// <summary>Finds the rows that a later, different row with the same key would replace. It keeps only hashes, in bounded memory.</summary>
/// <param name="runLength">How many rows are sorted in memory.</param>
internal sealed class KeyConflicts(int runLength = 1 << 18) : IDisposable
{
    private readonly ExternalSorter<SeenRow> seen = new(runLength);
    private readonly ExternalSorter<ReplacedRow> replaced = new(runLength);

    /// <summary>The number of replaced rows. It is known after <see cref="Complete"/>.</summary>
    public long Count => replaced.Count;

    /// <summary>The replaced rows, in the order of the file.</summary>
    public IEnumerable<RowProblem> Problems => replaced.Read().Select(static one => one.ToProblem("the same key"));

    /// <summary>The replaced rows among some that are in memory.</summary>
    public static RowProblem[] Find(IReadOnlyList<Row> rows)
    {
        using var conflicts = new KeyConflicts();
        foreach (var row in rows)
        {
            conflicts.Add(row);
        }

        conflicts.Complete();
        return [.. conflicts.Mark(rows).OfType<RowProblem>()];
    }

    /// <summary>Notes each row as it passes.</summary>
    /// <exception cref="RowFileException">The temporary folder cannot be used.</exception>
    public IEnumerable<RowLine> Observe(IEnumerable<RowLine> lines)
    {
        foreach (var line in lines)
        {
            if (line is Row row)
            {
                Add(row);
            }

            yield return line;
        }
    }

    /// <summary>Call it once, when all rows have been observed.</summary>
    /// <exception cref="RowFileException">The temporary folder cannot be used.</exception>
    public void Complete()
    {
        SeenRow? last = null;
        foreach (var row in seen.Read())
        {
            if (last is not { } winner || winner.Key != row.Key)
            {
                last = row;
            }
            else if (row.Content != winner.Content)
            {
                Keep(replaced, new(row.Number, row.Line, winner.Line));
            }
        }
    }

    /// <summary>Turns the replaced rows of another reading into invalid lines.</summary>
    public IEnumerable<RowLine> Mark(IEnumerable<RowLine> lines)
    {
        using var next = replaced.Read().GetEnumerator();
        var hasNext = next.MoveNext();
        var number = 0L;
        foreach (var line in lines)
        {
            if (line is not Row row || !hasNext || number++ != next.Current.Number)
            {
                yield return line;
                continue;
            }

            yield return next.Current.ToProblem($"the same key {Shown.Quoted(row.KeyBytes)}");
            hasNext = next.MoveNext();
        }
    }

    public void Dispose()
    {
        seen.Dispose();
        replaced.Dispose();
    }

    private static void Keep<T>(ExternalSorter<T> sorter, T record)
        where T : unmanaged, IComparable<T>
    {
        try
        {
            sorter.Add(record);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new RowFileException($"the keys cannot be compared in {Path.GetTempPath()}: {exception.Message}", exception);
        }
    }

    private void Add(Row row)
    {
        var content = XxHash3.HashToUInt64(row.ValueBytes, seed: row.Expires?.UtcTicks ?? 0);
        Keep(seen, new(XxHash128.HashToUInt128(row.KeyBytes), content, seen.Count, row.LineNumber));
    }

    // Rows are counted, because one line can have a whole JSON array. The last row of each key sorts first.
    private readonly record struct SeenRow(UInt128 Key, ulong Content, long Number, long Line) : IComparable<SeenRow>
    {
        public int CompareTo(SeenRow other) => Key == other.Key ? other.Number.CompareTo(Number) : Key.CompareTo(other.Key);
    }

    private readonly record struct ReplacedRow(long Number, long Line, long LastLine) : IComparable<ReplacedRow>
    {
        public int CompareTo(ReplacedRow other) => Number.CompareTo(other.Number);

        public RowProblem ToProblem(string key) => new(Line, $"has {key} as a later, different row on line {LastLine}");
    }
}
