using MultiDc.CommandLine;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Output;

namespace MultiDc.Trials.Demo;

/// <summary>The rows that the demo loads.</summary>
internal static class DemoDataSet
{
    private const int SampleRows = 30_000;
    private const int ProblemsShown = 5;

    /// <summary>The demo keeps all rows and their history in memory until its verdict.</summary>
    private const int MaxRows = 1_000_000;

    /// <exception cref="CommandException">The file cannot be loaded. The message says why.</exception>
    public static IReadOnlyList<KeyValuePair<string, string>> Read(DemoOptions options)
    {
        if (options.LoadFile is not { } path)
        {
            return [.. Enumerable.Range(1, SampleRows).Select(SampleOrder)];
        }

        if (options.KeyColumn is not { } keyColumn)
        {
            throw new CommandException(ExitCode.WrongUsage, "--load needs --key, the column that contains the key");
        }

        var reading = (options.Written ?? new() { KeyColumn = keyColumn }) with { KeyColumn = keyColumn };
        var content = RowFile.Read(path, reading, Console.OpenStandardInput(), MaxRows);
        RowProblem[] problems = [.. content.Problems.Concat(KeyConflicts.Find(content.Rows)).OrderBy(static one => one.LineNumber)];
        if (problems.Length > 0)
        {
            throw new CommandException(
                ExitCode.BadInputFile,
                $"{path} has {Counted.Of(problems.Length, "bad line")}, so nothing is loaded: "
                + string.Join("; ", problems.Take(ProblemsShown).Select(static p => $"line {p.LineNumber} {p.Reason}")));
        }

        if (content.Reading is { } unusual)
        {
            Console.Error.WriteLine(unusual);
        }

        var rows = content.Rows.DistinctBy(static row => row.Key).Select(static row => KeyValuePair.Create(row.Key, row.ValueJson))
            .ToArray();
        return rows.Length > 0 ? rows : throw new CommandException(ExitCode.BadInputFile, $"{path} has no rows");
    }

    private static KeyValuePair<string, string> SampleOrder(int number) => new(
        $"order/{number:00000}",
        $$"""{"customer":{{1 + (number * 7 % 4_000)}},"article":"A-{{100 + (number * 13 % 900)}}","pieces":{{1 + (number % 5)}}}""");
}
