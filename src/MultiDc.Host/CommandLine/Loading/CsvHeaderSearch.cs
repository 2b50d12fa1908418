using System.Text.Unicode;
using CsvHelper;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>Finds the header of a CSV file: the first row that has the key column. CsvHelper detects the separator.</summary>
/// <param name="options">How the user says that the file is written.</param>
/// <param name="usual">The separator of a file with one column, whose header shows none.</param>
internal sealed class CsvHeaderSearch(RowFileOptions options, char usual)
{
    /// <summary>So much of the file is looked at, at the most.</summary>
    public const int MaxBytes = 1024 * 1024;

    /// <summary>Titles above the header end before this line.</summary>
    public const int MaxLines = 50;

    /// <summary>Where a header can be said to be.</summary>
    public const int MaxHeaderLine = 1000;

    /// <summary>As many as a spreadsheet can have.</summary>
    public const int MaxColumns = 16_384;

    /// <summary>Whether the beginning of a file has enough lines to find the header in.</summary>
    public bool IsEnough(ReadOnlyMemory<byte> beginning) =>
        beginning.Span.CountAny((byte)'\n', (byte)'\r') > Math.Max(MaxLines, options.HeaderLine ?? 0);

    /// <summary>The header, or why there is none.</summary>
    /// <param name="beginning">The beginning of the file.</param>
    /// <param name="isWhole">Whether there is nothing behind it.</param>
    public (CsvHeader? Header, RowProblem? Problem) Find(ReadOnlyMemory<byte> beginning, bool isWhole)
    {
        // The last line may go on.
        var lines = isWhole ? beginning : beginning[..(beginning.Span.LastIndexOfAny((byte)'\n', (byte)'\r') + 1)];
        if (lines.IsEmpty && !isWhole)
        {
            return Refuse(1, $"the first line is longer than {MaxBytes} bytes: is this a CSV file?");
        }

        RowProblem? malformed = null;
        var above = new List<HeaderRow>();
        using var csv = CsvReader.Create(lines, CsvRowReader.OptionsFor(options.Delimiter, options, problem => malformed ??= problem));
        while (above.Count < Math.Max(MaxLines, options.HeaderLine ?? 0) && csv.Read())
        {
            var row = ReadRow(csv);
            if ((options.HeaderLine ?? row.Line) == row.Line && KeyColumn.IsIn(row.Names, options.KeyColumn))
            {
                return Accept(row, above, csv.FieldCount == 1 ? options.Delimiter ?? usual : csv.Separator);
            }

            if (row.Filled > 0)
            {
                above.Add(row);
            }
        }

        return DescribeAbsence(above, malformed);
    }

    private (CsvHeader?, RowProblem?) Accept(HeaderRow row, List<HeaderRow> above, char separator)
    {
        // A title has fewer columns than the header. Otherwise the key column's name may only be a value.
        if (options.HeaderLine is null && above.Any(title => title.Filled >= row.Filled))
        {
            return Refuse(
                above[0].Line,
                $"the first line has no key column '{options.KeyColumn}', but line {row.Line} has: "
                + $"if it is the header, give --header-row {row.Line}");
        }

        if (DescribeProblem(row) is { } reason)
        {
            return Refuse(row.Line, reason);
        }

        var index = KeyColumn.Find(row.Names, options.KeyColumn, out var problem);
        return index < 0 ? Refuse(row.Line, problem) : (new(row.Line, separator, row.Names, index), null);
    }

    private (CsvHeader?, RowProblem?) DescribeAbsence(List<HeaderRow> rows, RowProblem? malformed)
    {
        var header = rows.Find(row => (options.HeaderLine ?? row.Line) == row.Line);
        if (header is null && options.HeaderLine is { } line)
        {
            return Refuse(line, $"no row begins on line {line}, which --header-row names");
        }

        if (malformed is not null && (header is null || malformed.LineNumber < header.Line))
        {
            return Refuse(malformed.LineNumber, $"the header cannot be read: {malformed.Reason}");
        }

        if (header is null)
        {
            return Refuse(1, "there is no header line");
        }

        var columns = KeyColumn.DescribeAll(header.Names, options.KeyColumn);
        var separator = options.Delimiter is null ? "; if the columns are split wrongly, give --separator" : "";
        return Refuse(
            header.Line, header.Problem ?? $"there is no key column {Shown.Quoted(options.KeyColumn)}; there {columns}{separator}");
    }

    private static string? DescribeProblem(HeaderRow row)
    {
        var nameless = row.Names.TakeWhile(static name => !string.IsNullOrWhiteSpace(name)).Count();
        var twice = row.Names.GroupBy(static name => name).FirstOrDefault(static same => same.Count() > 1)?.Key;
        return row.Problem
            ?? (
                nameless < row.Names.Count ? $"the header has a column without a name, number {nameless + 1}: name it, or remove it"
                : twice is not null ? $"the header has the column {Shown.Quoted(twice)} more than once: name each differently"
                : null);
    }

    private static HeaderRow ReadRow(CsvReader csv)
    {
        if (csv.FieldCount > MaxColumns)
        {
            return new(csv.LineNumber, [], csv.FieldCount, $"there are {csv.FieldCount} columns; at most {MaxColumns} are allowed");
        }

        var names = Enumerable.Range(0, csv.FieldCount).Select(csv.GetString).ToArray();
        var filled = names.Count(static name => !string.IsNullOrWhiteSpace(name));
        var named = Array.FindLastIndex(names, static name => !string.IsNullOrWhiteSpace(name)) + 1;
        var problem = Utf8.IsValid(csv.RawRecord) ? null : $"the header {RowRules.DescribeNotUtf8(csv.RawRecord)}";
        return new(csv.LineNumber, names[..named], filled, problem);
    }

    private static (CsvHeader?, RowProblem?) Refuse(long line, string reason) => (null, new(line, reason, EndsFile: true));

    /// <summary>A row that may be the header.</summary>
    private sealed record HeaderRow(long Line, IReadOnlyList<string> Names, int Filled, string? Problem);
}
