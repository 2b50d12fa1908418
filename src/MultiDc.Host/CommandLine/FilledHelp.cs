using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace MultiDc.CommandLine;

/// <summary>
/// Help whose paragraphs fill the lines, however wide these are, and which tells of each command below the one asked for its first
/// sentence. Examples end it.
/// </summary>
internal sealed class FilledHelp(HelpAction help, Func<Command, IEnumerable<string>> examplesOf, string endOfRoot)
    : SynchronousCommandLineAction
{
    /// <summary>A call that asks for help need not have all arguments.</summary>
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        var command = parseResult.CommandResult.Command;
        command.Description = Fill(command.Description ?? "");
        foreach (var below in command.Subcommands)
        {
            below.Description = FirstSentenceOf(Fill(below.Description ?? ""));
        }

        // Arguments stand behind the last command.
        foreach (var argument in command.Parents.OfType<Command>().SelectMany(static above => above.Arguments))
        {
            argument.Hidden = true;
        }

        var exitCode = help.Invoke(parseResult);
        var output = parseResult.InvocationConfiguration.Output;
        if (command is RootCommand)
        {
            output.WriteLine(endOfRoot.ReplaceLineEndings());
        }

        foreach (var (index, example) in examplesOf(command).Index())
        {
            output.WriteLine(index == 0 ? $"Examples:{Environment.NewLine}  {example}" : $"  {example}");
        }

        return exitCode;
    }

    /// <summary>Joins lines that end within a sentence. What is indented is an example or a table, and stays as it is.</summary>
    public static string Fill(string text)
    {
        var lines = new List<string>();
        foreach (var line in text.ReplaceLineEndings("\n").Split('\n'))
        {
            if (lines.Count > 0 && lines[^1] is [not ' ', .., not ('.' or ':')] && line is [not ' ', ..])
            {
                lines[^1] += $" {line}";
            }
            else
            {
                lines.Add(line);
            }
        }

        return string.Join(Environment.NewLine, lines);
    }

    public static string FirstSentenceOf(string text)
    {
        var line = text.ReplaceLineEndings("\n").Split('\n', 2)[0];
        return line.IndexOf(". ", StringComparison.Ordinal) is var end and > 0 ? line[..(end + 1)] : line;
    }
}
