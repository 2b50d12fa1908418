using System.Text;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// A file of rows to load. Reading is lazy and can be repeated, so that a file larger than the memory can be validated first and loaded
/// afterwards.
/// </summary>
internal sealed class RowFile : IDisposable
{
    private readonly RowFileOptions options;
    private readonly string extension;
    private readonly RowSource source;

    /// <param name="path">A file, a named pipe, or <c>-</c>.</param>
    /// <param name="options">How it is written.</param>
    /// <param name="standardInput">What <c>-</c> is; null: nothing.</param>
    /// <exception cref="RowFileException">The file is not there, or the options cannot be.</exception>
    public RowFile(string path, RowFileOptions options, Stream? standardInput = null)
    {
        if (options.Delimiter is { } delimiter && !IsSeparator(delimiter))
        {
            throw new RowFileException($"'{delimiter}' cannot be a separator: give an ASCII character other than a quote or a line break");
        }

        this.options = options;
        Name = path == "-" ? "standard input" : path;
        extension = Path.GetExtension(path).ToLowerInvariant();
        source = new(path, standardInput);
    }

    /// <summary>As it was given.</summary>
    public string Name { get; }

    /// <summary>How the file was read where that is not what its name says; null: as usual. Known once the first row was.</summary>
    public string? Reading { get; private set; }

    /// <inheritdoc cref="RowSource.IsPipe"/>
    public bool IsPipe => source.IsPipe;

    /// <summary>Whether this can separate columns.</summary>
    public static bool IsSeparator(char character) => char.IsAscii(character) && character is not ('"' or '\r' or '\n');

    /// <summary>Every row and every problem, in the order of the file; rows without any content are passed over.</summary>
    /// <param name="isReadAgain">Whether this will be called once more: a pipe is then kept in a temporary file.</param>
    /// <param name="cancellationToken">Ends a wait for a pipe.</param>
    /// <exception cref="RowFileException">The file cannot be read.</exception>
    public IEnumerable<RowLine> ReadLines(bool isReadAgain = false, CancellationToken cancellationToken = default)
    {
        using var raw = source.Read(isReadAgain, cancellationToken);
        using var lines = Lazily(() => Begin(raw)).GetEnumerator();
        var last = 0L;
        while (true)
        {
            RowLine? line;
            try
            {
                line = Guarded(() => lines.MoveNext() ? lines.Current : null);
            }
            catch (DecoderFallbackException exception)
            {
                line = new RowProblem(
                    last + 1,
                    $"from here on, the bytes are not valid in the file's encoding ({Convert.ToHexString(exception.BytesUnknown ?? [])}): "
                    + "is --encoding right?",
                    EndsFile: true);
            }

            if (line is null)
            {
                yield break;
            }

            yield return line;
            last = line.LineNumber;
            if (line is RowProblem { EndsFile: true })
            {
                yield break;
            }
        }
    }

    /// <summary>Reads the whole file into memory.</summary>
    /// <param name="path">A file, a named pipe, or <c>-</c>.</param>
    /// <param name="options">How it is written.</param>
    /// <param name="standardInput">What <c>-</c> is; null: nothing.</param>
    /// <param name="maxRows">The most rows and problems.</param>
    /// <exception cref="RowFileException">The file cannot be read, or has more than that.</exception>
    public static RowFileContent Read(string path, RowFileOptions options, Stream? standardInput = null, int maxRows = int.MaxValue)
    {
        var rows = new List<Row>();
        var problems = new List<RowProblem>();
        using var file = new RowFile(path, options, standardInput);
        foreach (var line in file.ReadLines())
        {
            if (line is Row row)
            {
                rows.Add(row);
            }
            else
            {
                problems.Add((RowProblem)line);
            }

            if (rows.Count + problems.Count > maxRows)
            {
                throw new RowFileException(
                    $"{file.Name} has more than {maxRows} rows, the most that is kept in memory here; 'multidc load' writes any number to a silo"
                );
            }
        }

        return new(rows, problems) { Reading = file.Reading };
    }

    /// <summary>The problem as <c>file:line: reason</c>.</summary>
    public string Describe(RowProblem problem) => $"{Name}:{problem.LineNumber}: {problem.Reason}";

    public void Dispose() => source.Dispose();

    private IEnumerable<RowLine> Begin(PeekableStream raw) => ReadValues(raw).Select(RowRules.WithinLimits);

    private IEnumerable<RowLine> ReadValues(PeekableStream raw)
    {
        var text = TextDecoding.Decode(raw, options.Encoding);
        var format = options.Format
            ?? extension switch
            {
                ".csv" or ".tsv" => RowFormat.Csv,
                ".jsonl" or ".ndjson" or ".json" => RowFormat.Json,
                _ => LooksLikeJson(text) ? RowFormat.Json : RowFormat.Csv,
            };
        if (format == RowFormat.Json)
        {
            var rows = JsonValuesRowReader.IsFor(Beginning(text))
                ? new JsonValuesRowReader(text, options.KeyColumn).Read()
                : JsonLinesRowReader.Read(text, options.KeyColumn);
            return ValueColumn.Take(rows, options.ValueColumn);
        }

        var usual = extension == ".tsv" ? '\t' : ',';
        var search = new CsvHeaderSearch(options, usual);
        var beginning = text.Peek(CsvHeaderSearch.MaxBytes, search.IsEnough);
        var (header, problem) = search.Find(beginning, text.HasSeenEnd);
        if (header is null)
        {
            return [problem!];
        }

        Reading = Describe(header, usual);

        // An export quotes the spaces around a value, but a spreadsheet saves them without the quotes.
        return CsvRowReader.Read(text, header, options with { KeepSpaces = options.KeepSpaces || header.ExpiryIndex >= 0 });
    }

    private string? Describe(CsvHeader header, char usual)
    {
        var unusual = new List<string>();
        if (options.Delimiter is null && header.Separator != usual)
        {
            unusual.Add($"columns separated by {(header.Separator == '\t' ? "tabs" : $"'{header.Separator}'")}");
        }

        if (options.HeaderLine is null && header.LineNumber > 1)
        {
            unusual.Add($"the header on line {header.LineNumber}");
        }

        if (header.Columns[header.KeyIndex] is var key && key != options.KeyColumn)
        {
            unusual.Add($"the key column {Shown.Quoted(key)}");
        }

        if (header.ExpiryIndex >= 0 && options.ValueColumn is null)
        {
            unusual.Add("whole rows as values that never expire, although it is an export. Add '--value value' to load it as it was");
        }

        return unusual.Count == 0 ? null : $"{Name} is read with {string.Join(" and ", unusual)}";
    }

    private static bool LooksLikeJson(PeekableStream text) => Beginning(text).TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..];

    private static ReadOnlySpan<byte> Beginning(PeekableStream text) =>
        text.Peek(4096, static seen => JsonValuesRowReader.IsEnough(seen.Span)).Span;

    private static IEnumerable<RowLine> Lazily(Func<IEnumerable<RowLine>> begin)
    {
        foreach (var line in begin())
        {
            yield return line;
        }
    }

    private T Guarded<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (RowFileException exception)
        {
            throw new RowFileException($"{Name} {exception.Message}", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new RowFileException($"file {Name} cannot be read: {exception.Message}", exception);
        }
    }
}

/// <summary>A file of rows in memory.</summary>
/// <param name="Rows">The rows that can be stored, in the order of the file.</param>
/// <param name="Problems">The lines that cannot.</param>
internal sealed record RowFileContent(IReadOnlyList<Row> Rows, IReadOnlyList<RowProblem> Problems)
{
    /// <summary>As <see cref="RowFile.Reading"/>.</summary>
    public string? Reading { get; init; }
}
