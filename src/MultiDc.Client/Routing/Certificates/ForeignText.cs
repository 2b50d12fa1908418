using System.Globalization;

namespace MultiDc.Routing.Certificates;

/// <summary>
/// Text that a stranger may have written, such as the names in his certificate. It appears in logs and terminals, so it is short there, and
/// has no characters that could deceive a reader.
/// </summary>
internal static class ForeignText
{
    private const int MaxQuoted = 100;
    private const int MaxListed = 3;

    /// <summary>The text without line breaks, control characters and invisible ones.</summary>
    public static string Plain(string text) => string.Concat(text.Select(static c => IsPlain(c) ? c : ' '));

    /// <summary>The text in quotes. Of a long one only the beginning.</summary>
    public static string Quoted(string text) => text.Length <= MaxQuoted ? $"'{Plain(text)}'" : $"'{Plain(text[..MaxQuoted])}...'";

    /// <summary>The first of several texts, in quotes.</summary>
    public static string List(IEnumerable<string> texts) => Join(texts.Select(Quoted));

    /// <summary>The first of several texts that are already safe to show.</summary>
    public static string Join(IEnumerable<string> shown)
    {
        string[] first = [.. shown.Take(MaxListed + 1)];
        return string.Join(", ", first.Take(MaxListed)) + (first.Length > MaxListed ? " and others" : "");
    }

    private static bool IsPlain(char c) => char.GetUnicodeCategory(c) is not
        (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.Surrogate or UnicodeCategory.LineSeparator
            or UnicodeCategory.ParagraphSeparator);
}
