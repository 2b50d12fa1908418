using System.CommandLine;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Shell;

[Trait("Tier", "quick")]
public sealed partial class HelpTests
{
    private readonly CommandRun command = new(new());

    [Fact]
    public async Task The_help_of_every_command_ends_with_an_example_of_it()
    {
        foreach (var path in PathsBelow(Root(), ""))
        {
            var (exitCode, help, _) = await command.RunAsync(["help", .. path.Split(' ')]);

            Assert.Equal(0, exitCode);
            Assert.Matches($@"\nExamples:\n  multidc {path}\b.*\n(  multidc {path}\b.*\n)*\z", help.ReplaceLineEndings("\n"));
        }
    }

    [Fact]
    public void Every_example_is_a_right_command_line_that_fits_the_page() => Assert.All(CommandExamples.All, static line =>
    {
        string[] words = [.. Word().Matches(line.Split([" < ", " > "], default)[0]).Select(static word => word.Value.Trim('\''))];

        Assert.Empty(UsageProblems.Describe(Root().Parse(words[1..], MultiDcCommand.Parsing)));
        Assert.InRange(line.Length, 0, 98);
    });

    [Fact]
    public async Task The_command_help_prints_what_the_option_prints()
    {
        Assert.Equal(await command.RunAsync("get", "--help"), await command.RunAsync("help", "get"));
        Assert.Equal(await command.RunAsync("--help"), await command.RunAsync("help"));
        Assert.Equal(await command.RunAsync("drill", "--help"), await command.RunAsync("help", "drill", "pause"));
    }

    [Theory]
    [InlineData("-c a.json get k", "'-c' must come after 'get'")]
    [InlineData("keyspace --json list", "'--json' must come after 'list'")]
    [InlineData("status -x", "there is no option '-x'")]
    [InlineData("get k -- --json", "unexpected argument '--json': put text that contains spaces in quotes")]
    [InlineData("del k", "there is no command 'del': did you mean 'delete'?")]
    [InlineData("set k v", "there is no command 'set': did you mean 'put'?")]
    [InlineData("ls", "there is no command 'ls': did you mean 'scan'?")]
    [InlineData("cd", "there is no command 'cd'")]
    [InlineData("stauts", "there is no command 'stauts': did you mean 'status'?")]
    [InlineData("version", "there is no command 'version': did you mean '--version'?")]
    [InlineData("keyspace ls", "there is no command 'ls': did you mean 'list'?")]
    [InlineData("keyspace delete a", "there is no command 'delete': did you mean 'drop'?")]
    [InlineData("help keyspace rm", "there is no command 'rm': did you mean 'drop'?")]
    [InlineData("lock a ls", "the command must come after '--', as in: multidc lock NAME -- ls -l")]
    [InlineData("lock a ls -- -l", "the command must come after '--', as in: multidc lock NAME -- ls -l")]
    public async Task A_wrong_word_is_answered_with_what_was_meant(string line, string problem)
    {
        var (exitCode, _, error) = await command.RunAsync(line.Split(' '));
        Assert.Equal((2, $"multidc: {problem}"), (exitCode, error.Split(Environment.NewLine)[0]));
    }

    [Theory]
    [InlineData(":ke", "keyspace")]
    [InlineData(":su", "")]
    [InlineData("keyspace :dr", "drop dropped")]
    [InlineData("help silo :", "drain forget list remove")]
    [InlineData("put k v :--t", "--timeout --ttl")]
    [InlineData("put k v :--verb", "--verbose")]
    [InlineData("export --format :", "csv jsonl")]
    [InlineData("keyspace create a --survives :d", "datacenter")]
    [InlineData("get k --config :", "")]
    [InlineData("completion :", "bash fish powershell zsh")]
    [InlineData("lock a -- ls :--", "")]
    public async Task Shells_are_told_what_may_follow(string line, string words)
    {
        var (exitCode, output, error) = await command.RunAsync(["suggest", "--", .. line.Split(' ')]);

        Assert.Equal((0, ""), (exitCode, error));
        Assert.Equal(words, string.Join(' ', output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(one => one.Split('\t')[0])));
    }

    internal static RootCommand Root() => MultiDcCommand.Create(new()
    {
        In = Stream.Null, Out = TextWriter.Null, Error = TextWriter.Null, ErrorIsTerminal = false, WorkingFolder = "",
    });

    private static IEnumerable<string> PathsBelow(Command command, string path) => command.Subcommands.Where(static below => !below.Hidden)
        .SelectMany(below => PathsBelow(below, $"{path}{below.Name} ").Prepend(path + below.Name));

    [GeneratedRegex("'[^']*'|[^ ]+")]
    private static partial Regex Word();
}
