using System.Text;
using System.Text.Json;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>Makes the content of one column the value, instead of the whole row as JSON.</summary>
internal static class ValueColumn
{
    /// <param name="lines">What a file has.</param>
    /// <param name="column">The column. Null: rows stay as they are.</param>
    public static IEnumerable<RowLine> Take(IEnumerable<RowLine> lines, string? column) =>
        column is null ? lines : lines.Select(line => line is Row row ? Of(row, column) : line);

    /// <summary>Matches the name by the same rule as the key column's. Negative if no column matches, or several do.</summary>
    public static int Find(IReadOnlyList<string> names, string column) => KeyColumn.Find(names, column, out _);

    public static RowProblem Missing(long lineNumber, IReadOnlyList<string> names, string column) => KeyColumn.IsIn(names, column)
        ? new(lineNumber, $"has several columns that match {Shown.Quoted(column)}: name one exactly with --value")
        : new(lineNumber, $"has no value column {Shown.Quoted(column)}");

    private static RowLine Of(Row row, string column)
    {
        using var json = JsonDocument.Parse(row.ValueBytes);
        if (!json.RootElement.TryGetProperty(column, out var value))
        {
            string[] names = [.. json.RootElement.EnumerateObject().Select(static property => property.Name)];
            var index = Find(names, column);
            if (index < 0)
            {
                return Missing(row.LineNumber, names, column);
            }

            value = json.RootElement.GetProperty(names[index]);
        }

        var expires = json.RootElement.TryGetProperty(ExpiryColumn.Name, out var time) && time.ValueKind != JsonValueKind.Null;
        return ExpiryColumn.Apply(row with { ValueBytes = Encoding.UTF8.GetBytes(TextOf(value)) }, expires ? TextOf(time) : "");
    }

    private static string TextOf(JsonElement value) => value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();
}
