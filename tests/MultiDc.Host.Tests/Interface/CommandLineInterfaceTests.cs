using System.CommandLine;
using MultiDc.CommandLine;

namespace MultiDc.Host.Tests.Interface;

/// <summary>
/// What programs rely on when they call <c>multidc</c>: commands, arguments, options, exit codes and the members of JSON output.
/// CommandLine.Shipped.txt has what was released, CommandLine.Unshipped.txt what is different today. MULTIDC_REWRITE=1 writes the second;
/// infra/release.sh writes the first.
/// </summary>
[Collection(Alone.Name)]
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class CommandLineInterfaceTests
{
    private const string Advice = "The command line has changed: bring back what was released (the lines with *REMOVED* below), "
        + "and for the rest run MULTIDC_REWRITE=1 tests/run.sh Host and have the change of CommandLine.Unshipped.txt reviewed.";

    private const string Removed = "*REMOVED*";

    private static readonly string Shipped = Repository.PathOf("tests", "MultiDc.Host.Tests", "Interface", "CommandLine.Shipped.txt");
    private static readonly string Unshipped = Repository.PathOf("tests", "MultiDc.Host.Tests", "Interface", "CommandLine.Unshipped.txt");

    [Fact]
    public async Task What_was_released_stays_and_what_is_new_is_written_down()
    {
        var today = await DescribeAsync();
        var rewrite = Environment.GetEnvironmentVariable("MULTIDC_REWRITE");
        var released = Read(Shipped);
        var gone = released.Except(today).Select(static line => Removed + line);
        string[] difference = [.. gone.Concat(today.Except(released)).Order(StringComparer.Ordinal)];
        if (rewrite is not null)
        {
            Write(Unshipped, difference);
        }

        var breaks = difference.Where(line => IsBreak(line, released)).ToArray();
        Assert.True(breaks.Length == 0, $"{Advice}\n{string.Join('\n', breaks)}");
        var unreviewed = difference.Except(Read(Unshipped)).Concat(Read(Unshipped).Except(difference)).ToArray();
        Assert.True(unreviewed.Length == 0, $"{Advice}\n{string.Join('\n', unreviewed)}");
    }

    /// <summary>What a command needs may become less, and may be anything where the command is new.</summary>
    private static bool IsBreak(string line, string[] released) => line.Split(CommandTree.Needs) is [var command, _]
        ? !line.StartsWith(Removed, StringComparison.Ordinal) && released.Contains(command)
        : line.StartsWith(Removed, StringComparison.Ordinal);

    private static async Task<string[]> DescribeAsync()
    {
        var root = MultiDcCommand.Create(new()
        {
            In = Stream.Null, Out = TextWriter.Null, Error = TextWriter.Null, ErrorIsTerminal = false, WorkingFolder = "",
        });
        return
        [
            .. CommandTree.Describe(root, "multidc")
                .Concat(ValueForms.Describe(root))
                .Concat(Enum.GetValues<ExitCode>().Select(static code => $"exit code {(int)code}: {code}"))
                .Concat(await JsonExamples.DescribeAsync())
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
    }

    private static string[] Read(string file) => [.. File.ReadLines(file).Where(static line => line.Length > 0 && line[0] != '#')];

    /// <summary>The comments at the beginning stay.</summary>
    private static void Write(string file, IEnumerable<string> lines) =>
        File.WriteAllLines(file, [.. File.ReadLines(file).TakeWhile(static line => line.StartsWith('#')).ToArray(), .. lines]);
}
