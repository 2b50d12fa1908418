using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using MultiDc.Routing.Settings;

namespace MultiDc.CommandLine;

/// <summary>
/// Says what is wrong with a command line, and what would be right, in the words of its users instead of the parser's types.
/// </summary>
internal static partial class UsageProblems
{
    /// <summary>Names that differ by more are not what was meant.</summary>
    private const int MostTypos = 2;

    /// <summary>What other programs call a command. A group has the words for one meaning, and any of them may be our name.</summary>
    private static readonly string[][] Synonyms =
    [
        ["delete", "del", "rm", "remove", "drop", "revoke", "unset"],
        ["put", "set", "write"],
        ["scan", "list", "ls", "keys", "dir"],
        ["get", "show", "info", "read", "cat"],
        ["create", "add", "new", "init"],
        ["load", "import"],
        ["run", "start", "serve", "agent"],
        ["batch", "txn"],
    ];

    /// <summary>One line for each problem. None if the command line is right.</summary>
    public static IEnumerable<string> Describe(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (OptionTakenAsText(parsed) is { } taken)
        {
            var problem = Describe(taken, command);
            var stop = problem.EndsWith('?') ? "" : ".";
            yield return $"{problem}{stop} Text that begins with a hyphen must come after '--', as in: -- {taken}";
            yield break;
        }

        if (parsed.UnmatchedTokens is [var token, ..])
        {
            // What follows it may belong to it.
            var isText = parsed.Tokens.SkipWhile(static one => one.Type != TokenType.DoubleDash).Any(one => one.Value == token);
            yield return isText && command.Subcommands.Count == 0 ? OneTooMany(token) : Describe(token, command);
        }

        // The parser says both of an unknown command, and once more what was told above.
        foreach (var error in parsed.Errors.Select(static error => error.Message).Distinct())
        {
            if (parsed.UnmatchedTokens.Count == 0
                || !(
                    error.StartsWith("Unrecognized command", StringComparison.Ordinal)
                    || error.StartsWith("Required command", StringComparison.Ordinal)))
            {
                yield return Conversion().Match(error) is { Success: true } wrong ? DescribeConversion(wrong) : error;
            }
        }
    }

    /// <summary>
    /// A misspelled option that the parser took for a key, a value or a prefix. A key and a value may look like an option, such as
    /// <c>--none</c>. So there only what is nearly an option's name counts. An argument that may be left out is hardly ever meant.
    /// </summary>
    private static string? OptionTakenAsText(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var escaped = parsed.Tokens.SkipWhile(static token => token.Type != TokenType.DoubleDash).ToArray();
        return parsed.CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(static result => result.Tokens, static (result, token) => (result.Argument, Token: token))
            .Where(taken => OptionName().IsMatch(taken.Token.Value) && !escaped.Any(token => ReferenceEquals(token, taken.Token)))
            .Where(taken => parsed.UnmatchedTokens.Count > 0
                || (taken.Argument.HasDefaultValue && taken.Token.Value.StartsWith("--", StringComparison.Ordinal))
                || NearestName(taken.Token.Value, command, static name => name.Length / 3) is not null)
            .Select(static taken => taken.Token.Value)
            .FirstOrDefault();
    }

    private static string? NearestName(string token, Command command, Func<string, int> mostTypos)
    {
        var names = token.StartsWith('-')
            ? command.Options.Concat(Above(command)).SelectMany(static option => option.Aliases.Append(option.Name))
            : command.Subcommands.Where(static c => !c.Hidden).Select(static c => c.Name);
        var written = token.Split('=', 2)[0];
        return names
            .Select(name => (Name: name, Distance: Spelling.DistanceOf(name, written)))
            .Where(name => name.Distance <= Math.Min(MostTypos, mostTypos(name.Name)))
            .OrderBy(static name => name.Distance)
            .Select(static name => name.Name)
            .FirstOrDefault();
    }

    /// <summary>Says why a command does not know this word.</summary>
    public static string Describe(string token, Command command)
    {
        var isOption = token.StartsWith('-');

        // Any two short names are near each other.
        var meant = isOption ? NearestName(token, command, static name => name.Length > 2 ? MostTypos : 0)
            : MeantCommand(token, command) ?? NearestName(token, command, name => IsReordered(token, name) ? MostTypos : token.Length / 3);
        var hint = meant is null ? "" : $": did you mean '{meant}'?";
        return isOption && meant == token.Split('=', 2)[0] ? $"'{meant}' must come after '{command.Name}'"
            : isOption ? $"there is no option '{token}'{hint}"
            : command.Subcommands.Count > 0 ? $"there is no command '{token}'{hint}"
            : OneTooMany(token);
    }

    private static string OneTooMany(string token) => $"unexpected argument '{token}': put text that contains spaces in quotes";

    private static bool IsReordered(string one, string other) => one.Order().SequenceEqual(other.Order());

    private static string? MeantCommand(string token, Command command)
    {
        string[] names = [.. command.Subcommands.Where(static below => !below.Hidden).Select(static below => below.Name)];
        return token == "help" ? "--help"
            : token == "version" && command is RootCommand ? "--version"
            : Synonyms.Where(group => group.Contains(token)).SelectMany(static group => group).FirstOrDefault(names.Contains)
                ?? names.FirstOrDefault(name => token.Length > 2 && name.StartsWith(token, StringComparison.OrdinalIgnoreCase));
    }

    private static IEnumerable<Option> Above(Command command) =>
        command
            .Parents.OfType<Command>()
            .SelectMany(static parent => parent.Options.Where(static option => option.Recursive).Concat(Above(parent)));

    private static string DescribeConversion(Match wrong)
    {
        var choices = wrong.Groups["choices"].Value.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var expected =
            choices.Length > 0
                ? $"not one of {string.Join(", ", choices.Select(static choice => choice.ToLowerInvariant()))}"
                : wrong.Groups["type"].Value switch
                {
                    "System.Double" => "not a number",
                    "System.Boolean" => "neither true nor false",
                    _ => "not a whole number in the allowed range",
                };
        return $"{wrong.Groups["name"].Value}: '{wrong.Groups["text"].Value}' is {expected}";
    }

    [GeneratedRegex("^--?[A-Za-z][A-Za-z0-9-]*(=.*)?$", RegexOptions.Singleline)]
    private static partial Regex OptionName();

    [GeneratedRegex(
        "^Cannot parse argument '(?<text>.*)' for [a-z]+ '(?<name>[^']*)' as expected type '(?<type>[^']*)'[^\n]*\n?(?<choices>.*)$",
        RegexOptions.Singleline
    )]
    private static partial Regex Conversion();
}
