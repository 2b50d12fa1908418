using System.Text.RegularExpressions;

namespace MultiDc.ConsulClients.Tests.Page;

/// <summary>One thing that the page tells its reader to do.</summary>
internal abstract record Step;

/// <summary>A block of configuration, and the file that the text before it names.</summary>
internal sealed record SavedFile(string Name, string Text) : Step;

/// <summary>A command, and what its comments say that it prints. There, an ellipsis stands for any text.</summary>
internal sealed record Command(string Text, string? Answer) : Step
{
    /// <summary>Whether it keeps its terminal until it is stopped.</summary>
    public bool Stays => Text.StartsWith("multidc run", StringComparison.Ordinal) && !Text.EndsWith('&');
}

/// <summary>Reads docs/develop/consul.md and docs/develop/dns.md word for word. Their C# is tested with the code that it shows.</summary>
internal static partial class ConsulPage
{
    public static IEnumerable<string> Headings => SectionsOf("consul").Select(static section => section[..section.IndexOf('\n')]);

    public static IReadOnlyList<Step> StepsOf(string heading, string page = "consul")
    {
        var section = SectionsOf(page).Single(section => section.StartsWith($"{heading}\n", StringComparison.Ordinal));
        return [.. Block().Matches(section).SelectMany(block => block.Groups["language"].Value switch
        {
            "sh" => CommandsOf(block.Groups["text"].Value),
            "yaml" or "json" or "conf" =>
                [new SavedFile(FileName().Matches(section[..block.Index])[^1].Groups[1].Value, block.Groups["text"].Value)],
            "csharp" => [],
            var other => throw new InvalidDataException($"no test runs the block of the language '{other}' in '{heading}'"),
        })];
    }

    private static string[] SectionsOf(string page) => File.ReadAllText(Repository.PathOf($"docs/develop/{page}.md")).Split("\n## ")[1..];

    private static IEnumerable<Step> CommandsOf(string block) => CommandStart().Split(block.TrimEnd())
        .Select(static command => Comment().Split(command))
        .Select(static parts => new Command(parts[0], parts.Length > 1 ? string.Join('\n', parts[1..]) : null));

    [GeneratedRegex("^```(?<language>\\w*)\n(?<text>.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Block();

    [GeneratedRegex(@"`(\w+\.(?:yml|json|conf))`")]
    private static partial Regex FileName();

    // Indented lines, comments and the end of a loop belong to the command before them.
    [GeneratedRegex(@"\n(?![ #]|done\b)")]
    private static partial Regex CommandStart();

    [GeneratedRegex(@"(?: {2,}|\n)# ")]
    private static partial Regex Comment();
}
