using System.Text.RegularExpressions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>One thing that a page tells its reader to do.</summary>
/// <param name="Text">A command, or a whole program.</param>
/// <param name="IsProgram">Whether it is the <c>Program.cs</c> of the folder in which the reader is then.</param>
internal sealed record Step(string Text, bool IsProgram)
{
    /// <summary>
    /// What the page says the command prints: the comment behind one that asks something, up to an ellipsis. Null: nothing in particular.
    /// </summary>
    public string? Answer { get; } =
        !IsProgram && Text.Split("  # ") is [var command, var comment] && IsQuestion(command) ? comment.Split('…')[0].Trim() : null;

    /// <summary>Whether it goes on until it is stopped, so that the reader opens another terminal.</summary>
    public bool Stays => !IsProgram && Text.StartsWith("dotnet run", StringComparison.Ordinal);

    private static bool IsQuestion(string command) =>
        command.StartsWith("curl ", StringComparison.Ordinal) || command.StartsWith("multidc ", StringComparison.Ordinal);
}

/// <summary>Reads what a page tells its reader to do, word for word.</summary>
internal static partial class PageWalk
{
    /// <summary>The commands and programs of a section, in their order, without those of its subsections.</summary>
    public static IReadOnlyList<Step> StepsOf(string page, string heading)
    {
        var text = File.ReadAllText(page);
        var start = text.IndexOf($"\n{heading}\n", StringComparison.Ordinal);
        Assert.True(start >= 0, $"{page} has no section '{heading}'");
        var end = text.IndexOf("\n##", start + 1, StringComparison.Ordinal);
        var blocks = Markdown.Blocks(text[start..(end < 0 ? text.Length : end)]).Where(static block => block.Language is "csharp" or "sh");
        return [.. blocks.SelectMany(static block => block.Language == "csharp"
            ? [new Step(block.Text, IsProgram: true)]
            : LineBreak().Replace(block.Text, " ").Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => new Step(line, IsProgram: false)))];
    }

    // A command goes on in the next line.
    [GeneratedRegex(@" \\\n *")]
    private static partial Regex LineBreak();
}
