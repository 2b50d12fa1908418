namespace MultiDc.CommandLine.Output;

/// <summary>
/// Columns side by side. A terminal that is too narrow for a row would break it anywhere; here the last columns go to a line of their
/// own then.
/// </summary>
internal static class TextTable
{
    private const string Indent = "    ";

    /// <param name="output">Where it is written.</param>
    /// <param name="width">How many characters a line may have; null: as many as it takes.</param>
    /// <param name="head">The names of the columns.</param>
    /// <param name="rows">The cells.</param>
    public static void Write(TextWriter output, int? width, string[] head, IReadOnlyList<string[]> rows)
    {
        // A column without any content is the first to go.
        while (width is not null && head.Length > 1 && rows.All(row => row[head.Length - 1].Length == 0))
        {
            head = head[..^1];
        }

        var widths = head.Select((name, column) => rows.Select(row => row[column].Length).Append(name.Length).Max()).ToArray();
        var most = width ?? int.MaxValue;
        var gap = WidthOf(head.Length, 2) <= most ? "  " : " ";
        var beside = head.Length;
        while (beside > 1 && WidthOf(beside, gap.Length) > most)
        {
            beside--;
        }

        output.WriteLine(LineOf(head));
        foreach (var row in rows)
        {
            output.WriteLine(LineOf(row));
            var below = Enumerable
                .Range(beside, head.Length - beside)
                .Where(column => row[column].Length > 0)
                .Select(column => $"{head[column]} {row[column]}")
                .ToArray();
            if (below.Length > 0)
            {
                output.WriteLine(Indent + string.Join("  ", below));
            }
        }

        long WidthOf(int columns, int between) => widths.Take(columns).Sum(static one => (long)one) + ((columns - 1) * between);

        string LineOf(string[] row) => string.Join(gap, row.Take(beside).Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd();
    }
}
