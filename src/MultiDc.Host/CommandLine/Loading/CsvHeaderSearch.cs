using System.Text.Unicode;
using CsvHelper;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// Finds the header of a CSV file by the key column, which stands in it under one separator only. So nothing is guessed from
/// statistics, and a file that has its header on the first line under the usual separator is never read in another way.
/// </summary>
/// <param name="options">How the user says that the file is written.</param>
/// <param name="usual">The separator that files of this name have.</param>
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

    private static readonly char[] Separators = [',', ';', '\t', '|'];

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
        if (lines.IsEmpty)
        {
            return (
                null,
                new(
                    1,
                    isWhole ? "there is no header line" : $"the first line is longer than {MaxBytes} bytes: is this a CSV file?",
                    EndsFile: true));
        }

        var tables = (options.Delimiter is { } stated ? [stated] : Separators.Prepend(usual).Distinct())
            .Select(separator => Split(lines, separator))
            .ToArray();
        var found = tables.Select(table => (Table: table, At: KeyRowOf(table))).Where(static f => f.At >= 0).ToArray();
        if (found.Length == 0)
        {
            return (null, DescribeAbsence(tables));
        }

        // A title may be what the key column is called; the header then has more columns.
        var (best, at) =
            found[0] is { At: 0, Table.Separator: var first } && first == (options.Delimiter ?? usual)
                ? found[0]
                : found.MaxBy(static f => f.Table.Rows[f.At].Filled);
        var row = best.Rows[at];
        if (options.HeaderLine is null && best.Rows.Take(at).FirstOrDefault(above => above.Filled >= row.Filled) is not null)
        {
            return (
                null,
                new(
                    best.Rows[0].Line,
                    $"the first line has no key column '{options.KeyColumn}', but line {row.Line} has: if it is the header, give --header-row {row.Line}",
                    EndsFile: true));
        }

        return DescribeProblem(row) is { } reason ? (null, new(row.Line, reason, EndsFile: true)) : ToHeader(row, best.Separator);
    }

    private (CsvHeader? Header, RowProblem? Problem) ToHeader(HeaderRow row, char separator) =>
        KeyColumn.Find(row.Names, options.KeyColumn, out var problem) is var index and >= 0
            ? (new(row.Line, separator, row.Names, index), null)
            : (null, new(row.Line, problem, EndsFile: true));

    private int KeyRowOf(Table table)
    {
        for (var at = 0; at < table.Rows.Count; at++)
        {
            if (options.HeaderLine is { } line
                    ? table.Rows[at].Line == line && KeyColumn.IsIn(table.Rows[at].Names, options.KeyColumn)
                    : KeyColumn.IsIn(table.Rows[at].Names, options.KeyColumn))
            {
                return at;
            }
        }

        return -1;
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

    private RowProblem DescribeAbsence(Table[] tables)
    {
        // Rows of separators only have no content. Else what makes the most columns is most likely what was meant. A header with quotes is
        // malformed under every separator but its own.
        var table = tables.FirstOrDefault(static t => t is { Rows.Count: 0, Malformed: null })
            ?? tables.OrderBy(static t => t.BeginsMalformed ? 1 : 0).ThenByDescending(static t => t.Rows is [var top, ..] ? top.Filled : 0)
                .First();
        if (options.HeaderLine is { } line && table.Rows.All(row => row.Line != line))
        {
            return new(line, $"no row begins on line {line}, which --header-row names", EndsFile: true);
        }

        if ((
                options.HeaderLine is { } wanted ? table.Rows.First(row => row.Line == wanted)
                : table.Rows is [var first, ..] ? first
                : null)
            is not { } header)
        {
            return table.Malformed is { } malformed
                ? malformed with
                {
                    Reason = $"the header cannot be read: {malformed.Reason}",
                    EndsFile = true,
                }
                : new(1, "there is no header line", EndsFile: true);
        }

        if (table.Malformed is { } above && above.LineNumber < header.Line)
        {
            return above with { Reason = $"the header cannot be read: {above.Reason}", EndsFile = true };
        }

        return new(
            header.Line,
            header.Problem
                ?? $"there is no key column {Shown.Quoted(options.KeyColumn)}; there {KeyColumn.DescribeAll(header.Names, options.KeyColumn)}"
                    + (header.Names.Count == 1 && options.Delimiter is null ? ", or what separates the columns with --separator" : ""),
            EndsFile: true);
    }

    private Table Split(ReadOnlyMemory<byte> lines, char separator)
    {
        var rows = new List<HeaderRow>();
        RowProblem? malformed = null;
        using var csv = CsvReader.Create(lines, CsvRowReader.OptionsFor(separator, options, problem => malformed ??= problem));
        while (rows.Count < Math.Max(MaxLines, options.HeaderLine ?? 0) && csv.Read())
        {
            if (csv.FieldCount > MaxColumns)
            {
                rows.Add(new(csv.LineNumber, [], csv.FieldCount, $"there are {csv.FieldCount} columns; at most {MaxColumns} are allowed"));
                continue;
            }

            var names = Enumerable.Range(0, csv.FieldCount).Select(csv.GetString).ToArray();
            var filled = names.Count(static name => !string.IsNullOrWhiteSpace(name));
            if (filled > 0)
            {
                var named = Array.FindLastIndex(names, static name => !string.IsNullOrWhiteSpace(name)) + 1;
                rows.Add(
                    new(
                        csv.LineNumber,
                        names[..named],
                        filled,
                        Utf8.IsValid(csv.RawRecord) ? null : $"the header {RowRules.DescribeNotUtf8(csv.RawRecord)}"));
            }
        }

        return new(separator, rows, malformed);
    }

    /// <summary>A row that may be the header.</summary>
    private sealed record HeaderRow(long Line, IReadOnlyList<string> Names, int Filled, string? Problem);

    /// <summary>The beginning of the file under one separator; rows without any content are left out.</summary>
    private sealed record Table(char Separator, IReadOnlyList<HeaderRow> Rows, RowProblem? Malformed)
    {
        /// <summary>True if the first problem comes before the first row.</summary>
        public bool BeginsMalformed => Malformed is { } problem && (Rows.Count == 0 || problem.LineNumber < Rows[0].Line);
    }
}
