using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace MultiDc;

/// <summary>
/// Keys, values and names as people and line-wise programs see them: none can pass for two, for another one, or for an order to the
/// terminal. What has line breaks, tabs, control or invisible characters appears as <c>$'…'</c>, which a shell reads back as the same
/// text; so does what only looks like that. Everything else appears as it is.
/// </summary>
internal static class Shown
{
    private const string Opening = "$'";
    private const string Base64 = "base64:";
    private const int MostQuoted = 200;

    /// <summary>Bytes that are no UTF-8 appear as base64.</summary>
    public static string Of(ReadOnlySpan<byte> bytes) =>
        !Utf8.IsValid(bytes) ? $"{Base64}{Convert.ToBase64String(bytes)}"
        : IsPlain(bytes) ? Encoding.UTF8.GetString(bytes)
        : Escaped(bytes);

    /// <summary>In single quotes, for a sentence; of a long text its beginning.</summary>
    public static string Quoted(string text)
    {
        var (beginning, rest) = text.Length > MostQuoted ? (text[..MostQuoted], "...") : (text, "");
        var bytes = Encoding.UTF8.GetBytes(beginning);
        return (IsPlain(bytes) ? $"'{beginning}'" : Escaped(bytes)) + rest;
    }

    /// <summary>A key for a sentence: in single quotes if it is text.</summary>
    public static string Quoted(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) ? Quoted(Encoding.UTF8.GetString(bytes)) : Of(bytes);

    /// <summary>As an argument of a command, which a shell reads back as the same text.</summary>
    public static string Argument(string text) =>
        text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || "_-./:=@%+,".Contains(c, StringComparison.Ordinal))
            ? text : Escaped(Encoding.UTF8.GetBytes(text));

    /// <summary>As <c>$'…'</c>; bytes that are no UTF-8 by their numbers.</summary>
    public static string Escaped(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(Opening);
        while (!bytes.IsEmpty)
        {
            var isText = Rune.DecodeFromUtf8(bytes, out var rune, out var length) == System.Buffers.OperationStatus.Done;
            if (isText && !IsSpecial(rune) && rune.Value is not ('\'' or '\\'))
            {
                text.Append(rune);
            }
            else if (isText && rune.Value > 0x7F)
            {
                text.Append(rune.IsBmp ? $"\\u{rune.Value:x4}" : $"\\U{rune.Value:x8}");
            }
            else
            {
                foreach (var one in bytes[..length])
                {
                    text.Append(
                        one switch
                        {
                            (byte)'\t' => "\\t",
                            (byte)'\n' => "\\n",
                            (byte)'\r' => "\\r",
                            (byte)'\\' => @"\\",
                            (byte)'\'' => "\\'",
                            _ => $"\\x{one:x2}",
                        });
                }
            }

            bytes = bytes[length..];
        }

        return text.Append('\'').ToString();
    }

    private static bool IsPlain(ReadOnlySpan<byte> text)
    {
        if (text.StartsWith("$'"u8) || text.StartsWith("base64:"u8))
        {
            return false;
        }

        while (!text.IsEmpty)
        {
            Rune.DecodeFromUtf8(text, out var rune, out var length);
            if (IsSpecial(rune))
            {
                return false;
            }

            text = text[length..];
        }

        return true;
    }

    // Joiners belong to emoji and to Persian words.
    private static bool IsSpecial(Rune rune) =>
        Rune.GetUnicodeCategory(rune) switch
        {
            UnicodeCategory.Control or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => true,
            UnicodeCategory.Format => rune.Value is not (0x200C or 0x200D),
            _ => false,
        };
}
