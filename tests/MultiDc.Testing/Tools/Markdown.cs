using System.Text.RegularExpressions;

namespace MultiDc.Testing.Tools;

/// <summary>Finds the code blocks of a page. Only fences at the start of a line count.</summary>
public static partial class Markdown
{
    /// <summary>All blocks in order. A block's text ends with a line break.</summary>
    public static (string Language, string Text)[] Blocks(string page) =>
        [.. Fenced().Matches(page).Select(static block => (block.Groups[1].Value, block.Groups[2].Value))];

    /// <summary>The texts of the blocks in one language. An empty language finds the blocks that name none.</summary>
    public static string[] Blocks(string page, string language) =>
        [.. Blocks(page).Where(block => block.Language == language).Select(static block => block.Text)];

    [GeneratedRegex("^```([^\n]*)\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Fenced();
}
