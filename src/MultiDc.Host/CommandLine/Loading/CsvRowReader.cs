using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using CsvHelper;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// Reads the rows below the header of a CSV file (RFC 4180). Every column becomes a JSON string; nothing is guessed about types.
/// </summary>
internal static class CsvRowReader
{
    /// <summary>Every row below the header; rows without any content are passed over.</summary>
    public static IEnumerable<RowLine> Read(Stream stream, CsvHeader header, RowFileOptions options)
    {
        var malformed = new Queue<RowProblem>();
        using var csv = CsvReader.Create(stream, OptionsFor(header.Separator, options, malformed.Enqueue), leaveOpen: true);
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, RowRules.Writing);
        var valueIndex = options.ValueColumn is { } wanted ? ValueColumn.Find(header.Columns, wanted) : -1;
        var expiryIndex = header.ExpiryIndex;
        while (true)
        {
            var (more, tooLong) = ReadNext(csv);
            while (malformed.TryDequeue(out var problem))
            {
                // A title above the header may be anything.
                if (problem.LineNumber > header.LineNumber)
                {
                    yield return problem;
                }
            }

            if (tooLong is not null)
            {
                yield return tooLong;
            }

            if (!more)
            {
                yield break;
            }

            if (csv.LineNumber > header.LineNumber && HasContent(csv))
            {
                yield return FindProblem(csv, header) ?? (options.ValueColumn is not { } column ? WholeRow(csv, header, json, buffer)
                    : valueIndex < 0 ? ValueColumn.Missing(csv.LineNumber, header.Columns, column)
                    : OneColumn(csv, header, valueIndex, expiryIndex));
            }
        }
    }

    /// <summary>How the header and the rows are read alike. Without a separator, the reader detects one.</summary>
    public static CsvReaderOptions OptionsFor(char? separator, RowFileOptions options, Action<RowProblem> onMalformed) =>
        new()
        {
            Separator = separator,
            HasHeader = false,
            TrimWhitespace = !options.KeepSpaces,
            TrackLineNumbers = true,
            MaxRecordSize = RowRules.MaxLineBytes,
            MalformedData = CsvMalformedDataHandling.Skip,
            OnMalformedRecord = record =>
                onMalformed(new(record.LineNumber, Describe(record.Reason), record.Reason == CsvMalformedReason.UnterminatedQuote)),
        };

    private static (bool More, RowProblem? TooLong) ReadNext(CsvReader csv)
    {
        try
        {
            return (csv.Read(), null);
        }
        catch (CsvFormatException exception)
        {
            return (
                false,
                new(
                    exception.LineNumber,
                    $"the record is longer than {RowRules.MaxLineBytes} bytes: is a quote not closed?",
                    EndsFile: true));
        }
    }

    private static bool HasContent(CsvReader csv)
    {
        for (var i = 0; i < csv.FieldCount; i++)
        {
            if (csv.GetSpan(i).ContainsAnyExcept((byte)' ', (byte)'\t'))
            {
                return true;
            }
        }

        return false;
    }

    private static RowProblem? FindProblem(CsvReader csv, CsvHeader header)
    {
        if (!Utf8.IsValid(csv.RawRecord))
        {
            return new RowProblem(csv.LineNumber, RowRules.DescribeNotUtf8(csv.RawRecord));
        }

        // Spreadsheets end rows with separators of columns that have no content.
        var columns = header.Columns;
        var filled = csv.FieldCount;
        while (filled > columns.Count && csv.IsEmpty(filled - 1))
        {
            filled--;
        }

        return filled == columns.Count ? null : new(csv.LineNumber, $"has {Counted.Of(filled, "column")}; the header has {columns.Count}");
    }

    private static RowLine OneColumn(CsvReader csv, CsvHeader header, int valueIndex, int expiryIndex)
    {
        var row = RowRules.Make(
            csv.LineNumber, header.Columns[header.KeyIndex], SpreadsheetText.Unprotect(csv.GetSpan(header.KeyIndex)).ToArray(),
            SpreadsheetText.Unprotect(csv.GetSpan(valueIndex)));
        return expiryIndex < 0 ? row : ExpiryColumn.Apply(row, Encoding.UTF8.GetString(csv.GetSpan(expiryIndex)));
    }

    private static RowLine WholeRow(CsvReader csv, CsvHeader header, Utf8JsonWriter json, ArrayBufferWriter<byte> buffer)
    {
        buffer.ResetWrittenCount();
        json.Reset();
        json.WriteStartObject();
        for (var i = 0; i < header.Columns.Count; i++)
        {
            json.WriteString(header.Columns[i], csv.GetSpan(i));
        }

        json.WriteEndObject();
        json.Flush();
        return RowRules.Make(csv.LineNumber, header.Columns[header.KeyIndex], csv.GetSpan(header.KeyIndex).ToArray(), buffer.WrittenSpan);
    }

    private static string Describe(CsvMalformedReason reason) =>
        reason switch
        {
            CsvMalformedReason.StrayQuote => "has a quote inside a field that is not quoted",
            CsvMalformedReason.TextAfterClosingQuote => "has text after the closing quote of a field",
            CsvMalformedReason.UnterminatedQuote => "has a quote that is never closed",
            _ => $"is malformed ({reason})",
        };
}
