using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// Text in CSV files for spreadsheets. A spreadsheet runs what begins with <c>=</c>, <c>+</c>, <c>-</c> or <c>@</c> as a formula, even
/// within quotes. An apostrophe before it makes it text.
/// </summary>
internal static partial class SpreadsheetText
{
    private const char Mark = '\'';

    // Some spreadsheets ignore tabs and line breaks before a formula, and take the wide forms of the characters too.
    private static readonly SearchValues<char> Beginnings = SearchValues.Create("=+-@\t\r\n\uFF1D\uFF0B\uFF0D\uFF20");

    /// <summary>Adds an apostrophe if the text would be a formula, or looks as if it had got one. Numbers stay summable.</summary>
    public static string Protect(string text) => NeedsMark(text) && !NegativeNumber().IsMatch(text) ? Mark + text : text;

    /// <summary>The text that was protected.</summary>
    public static string Unprotect(string text) => text.StartsWith(Mark) && NeedsMark(text[1..]) ? text[1..] : text;

    /// <summary>The same in UTF-8.</summary>
    public static ReadOnlySpan<byte> Unprotect(ReadOnlySpan<byte> text) =>
        text is [(byte)Mark, ..] ? Encoding.UTF8.GetBytes(Unprotect(Encoding.UTF8.GetString(text))) : text;

    [GeneratedRegex(@"\A-[0-9]+(\.[0-9]+)?\z")]
    private static partial Regex NegativeNumber();

    private static bool NeedsMark(string text)
    {
        var begun = text.AsSpan().TrimStart(Mark);
        return !begun.IsEmpty && Beginnings.Contains(begun[0]);
    }
}
