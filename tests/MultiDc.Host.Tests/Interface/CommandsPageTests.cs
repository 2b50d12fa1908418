using System.CommandLine;
using System.Text;
using MultiDc.CommandLine;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Tests.Shell;

namespace MultiDc.Host.Tests.Interface;

/// <summary>docs/reference/commands.md contains the help of every command. MULTIDC_REWRITE=1 regenerates it.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class CommandsPageTests
{
    private const string Mark = "<!-- The rest is generated from the code: MULTIDC_REWRITE=1 tests/run.sh Host -->\n";

    private readonly RootCommand root = HelpTests.Root();
    private readonly StringBuilder text = new();

    [Fact]
    public async Task The_page_describes_every_command()
    {
        var file = Repository.PathOf("docs", "reference", "commands.md");
        var page = await File.ReadAllTextAsync(file);
        text.Append(page.AsSpan(0, page.IndexOf(Mark, StringComparison.Ordinal) + Mark.Length));
        WriteOverview();
        foreach (var command in CommandsBelow(root))
        {
            await WriteCommandAsync(command, [command.Name]);
        }

        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            page = text.ToString();
            await File.WriteAllTextAsync(file, page);
        }

        Assert.True(page == text.ToString(), "docs/reference/commands.md is out of date. Run MULTIDC_REWRITE=1 tests/run.sh Host");
    }

    /// <summary>whoami has no options of its own, so its options are those of every command that connects.</summary>
    private IList<Option> ConnectionOptions => root.Subcommands.Single(static command => command.Name == "whoami").Options;

    private void WriteOverview()
    {
        text.Append("\n| Command | Purpose |\n|---|---|\n");
        foreach (var command in CommandsBelow(root))
        {
            var purpose = FilledHelp.FirstSentenceOf(FilledHelp.Fill(command.Description!));
            text.Append($"| [`{command.Name}`](#multidc-{command.Name}) | {Escape(purpose)} |\n");
        }

        var exitCodes = MultiDcCommand.ExitCodes.ReplaceLineEndings("\n").Split("Exit codes:\n")[1];
        text.Append($"\n## Exit codes\n\n```text\n{exitCodes}\n```\n\n## Global options\n");
        WriteTable(root.Options.Where(static option => option.Recursive).Select(RowOf));
        text.Append("\n## Connection options\n");
        WriteTable(ConnectionOptions.Select(RowOf));
    }

    private async Task WriteCommandAsync(Command command, string[] path)
    {
        text.Append($"\n{new string('#', path.Length + 1)} multidc {string.Join(' ', path)}\n");
        WriteDescription(command.Description!);
        text.Append($"\n```text\n{await UsageOfAsync(path)}\n```\n");

        var rows = command.Arguments.Select(RowOf).Concat(command.Options.Where(static option => !option.Hidden).Select(RowOf));
        if (ConnectionOptions.All(shared => command.Options.Any(option => option.Name == shared.Name)))
        {
            WriteTable(rows.Except(ConnectionOptions.Select(RowOf)));
            text.Append("\nThis command accepts the [connection options](#connection-options).\n");
        }
        else
        {
            WriteTable(rows);
        }

        text.Append($"\nExamples:\n\n```sh\n{string.Join('\n', CommandExamples.Of(command))}\n```\n");
        foreach (var below in CommandsBelow(command))
        {
            await WriteCommandAsync(below, [.. path, below.Name]);
        }
    }

    /// <summary>Indented lines are examples or tables, so they become code blocks.</summary>
    private void WriteDescription(string description)
    {
        var paragraphs = FilledHelp.Fill(description)
            .Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.StartsWith(' ') ? $"\n```text\n{line.TrimStart()}\n```\n" : $"\n{Escape(line)}\n");
        text.Append(string.Concat(paragraphs).Replace("```\n\n```text\n", "", StringComparison.Ordinal));
    }

    private void WriteTable(IEnumerable<string> rows)
    {
        var body = string.Concat(rows);
        if (body.Length > 0)
        {
            text.Append("\n| Name | Description |\n|---|---|\n").Append(body);
        }
    }

    private static async Task<string> UsageOfAsync(string[] path)
    {
        var (_, help, _) = await new CommandRun(new()).RunAsync(["help", .. path]);
        var usage = help.ReplaceLineEndings("\n").Split("\nUsage:\n")[1].Split("\n\n")[0];
        var words = usage.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        return $"multidc {string.Join(' ', words.Skip(1))}";
    }

    private static string RowOf(Argument argument) =>
        Row($"`{argument.Name}`", argument.Description, argument.HasDefaultValue ? argument.GetDefaultValue() : null);

    private static string RowOf(Option option)
    {
        var names = string.Join(", ", option.Aliases.Order(StringComparer.Ordinal).Prepend(option.Name).Select(static name => $"`{name}`"));
        if (option.ValueType != typeof(bool) && option.Arity.MaximumNumberOfValues > 0)
        {
            names += $" *{Escape(option.HelpName ?? "value")}*";
        }

        var description = option.Required ? $"{option.Description} Required." : option.Description;
        return Row(names, description, option.HasDefaultValue ? option.GetDefaultValue() : null);
    }

    private static string Row(string name, string? description, object? defaultValue)
    {
        Assert.True(description is not null, $"{name} has no description");
        var suffix = defaultValue is null or false or "" or Array ? "" : FormattableString.Invariant($" Default: `{defaultValue}`.");
        return $"| {name} | {Escape(description).ReplaceLineEndings("<br>")}{suffix} |\n";
    }

    private static string Escape(string prose) =>
        string.Concat(prose.Select(static character => character is '|' or '*' or '<' ? $"\\{character}" : $"{character}"));

    private static IEnumerable<Command> CommandsBelow(Command command) => command.Subcommands.Where(static below => !below.Hidden);
}
