using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>Makes rows of JSON objects. Properties and numbers stay as they were written, only white space goes.</summary>
internal static class JsonRow
{
    private static readonly JsonDocumentOptions Parsing = new() { AllowDuplicateProperties = false, AllowTrailingCommas = true };

    /// <summary>The row that is written here, or why there is none.</summary>
    /// <param name="lineNumber">The line it begins on.</param>
    /// <param name="json">One JSON value.</param>
    /// <param name="keyColumn">The property that is the key.</param>
    /// <param name="buffer">To write in.</param>
    public static RowLine Of(long lineNumber, ReadOnlyMemory<byte> json, string keyColumn, ArrayBufferWriter<byte> buffer)
    {
        if (!Utf8.IsValid(json.Span))
        {
            return new RowProblem(lineNumber, RowRules.DescribeNotUtf8(json.Span));
        }

        try
        {
            using var document = JsonDocument.Parse(json, Parsing);
            var row = document.RootElement;
            if (row.ValueKind != JsonValueKind.Object)
            {
                return new RowProblem(lineNumber, $"is JSON, but not an object: {Name(row.ValueKind)}");
            }

            if (!TryGetKey(row, keyColumn, out var name, out var keyElement, out var problem))
            {
                return new RowProblem(lineNumber, problem);
            }

            var key = keyElement.ValueKind switch
            {
                JsonValueKind.String => keyElement.GetString()!,
                JsonValueKind.Number => keyElement.GetRawText(),
                _ => null,
            };
            if (key is null)
            {
                return new RowProblem(
                    lineNumber,
                    $"the key column {Shown.Quoted(name)} is {Name(keyElement.ValueKind)}; it must be a string or a number");
            }

            buffer.ResetWrittenCount();
            using (var writer = new Utf8JsonWriter(buffer, RowRules.Writing))
            {
                row.WriteTo(writer);
            }

            return RowRules.Make(lineNumber, name, Encoding.UTF8.GetBytes(key), buffer.WrittenSpan);
        }
        catch (JsonException exception)
        {
            return new RowProblem(lineNumber, Describe(exception));
        }
        catch (InvalidOperationException exception)
        {
            // An escaped half of a surrogate pair is valid JSON, but no text.
            return new RowProblem(lineNumber, $"is not valid JSON text: {exception.Message}");
        }
    }

    /// <summary>Without the line, which the reader counts from zero within what it was given.</summary>
    public static string Describe(JsonException exception)
    {
        var end = exception.Message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        var message = new StringBuilder("is not valid JSON: ").Append(end < 0 ? exception.Message : exception.Message[..end]);
        return exception.BytePositionInLine is { } position ? message.Append($" (byte {position + 1})").ToString() : message.ToString();
    }

    private static bool TryGetKey(JsonElement row, string keyColumn, out string name, out JsonElement key, out string problem)
    {
        (name, problem) = (keyColumn, "");
        if (row.TryGetProperty(keyColumn, out key))
        {
            return true;
        }

        var properties = row.EnumerateObject().ToArray();
        var index = KeyColumn.Find([.. properties.Select(static property => property.Name)], keyColumn, out problem);
        if (index < 0)
        {
            return false;
        }

        (name, key) = (properties[index].Name, properties[index].Value);
        return true;
    }

    private static string Name(JsonValueKind kind) =>
        kind switch
        {
            JsonValueKind.Array => "an array",
            JsonValueKind.String => "a string",
            JsonValueKind.Number => "a number",
            JsonValueKind.Null => "null",
            JsonValueKind.Object => "an object",
            _ => "true or false",
        };
}
