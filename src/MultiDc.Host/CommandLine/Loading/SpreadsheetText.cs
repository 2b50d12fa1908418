using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// UTF-8 text in CSV files for spreadsheets. A spreadsheet runs what begins with <c>=</c>, <c>+</c>, <c>-</c> or <c>@</c> as a formula,
/// even within quotes. An apostrophe before it makes it text.
/// </summary>
internal static partial class SpreadsheetText
{
    private const byte Mark = (byte)'\'';

    // Some spreadsheets ignore tabs and line breaks before a formula, and take the wide forms of the characters too.
    private static readonly SearchValues<char> Beginnings = SearchValues.Create("=+-@\t\r\n\uFF1D\uFF0B\uFF0D\uFF20");

    /// <summary>Adds an apostrophe if the text would be a formula, or looks as if it had got one. Numbers stay summable.</summary>
    public static ReadOnlySpan<byte> Protect(ReadOnlySpan<byte> text) =>
        NeedsMark(text) && !NegativeNumber().IsMatch(Encoding.UTF8.GetString(text)) ? (byte[])[Mark, .. text] : text;

    /// <summary>The text that was protected.</summary>
    public static ReadOnlySpan<byte> Unprotect(ReadOnlySpan<byte> text) => text.StartsWith(Mark) && NeedsMark(text) ? text[1..] : text;

    [GeneratedRegex(@"\A-[0-9]+(\.[0-9]+)?\z")]
    private static partial Regex NegativeNumber();

    private static bool NeedsMark(ReadOnlySpan<byte> text) =>
        Rune.DecodeFromUtf8(text.TrimStart(Mark), out var first, out _) == OperationStatus.Done
        && first.IsBmp && Beginnings.Contains((char)first.Value);
}
