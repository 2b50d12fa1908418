using System.Buffers;
using System.Text;

namespace MultiDc.Web.Console.Data;

/// <summary>A key or value for the page. Pure.</summary>
/// <param name="Base64">The bytes.</param>
/// <param name="Text">The same for people.</param>
/// <param name="IsText">False if the text has <c>\xNN</c> for control characters, for backslashes, and for what is no UTF-8.</param>
internal sealed record ShownBytes(byte[] Base64, string Text, bool IsText)
{
    public static ShownBytes Of(ReadOnlySpan<byte> bytes)
    {
        var (text, isText) = (new StringBuilder(), true);
        for (var rest = bytes; !rest.IsEmpty;)
        {
            var isShown = Rune.DecodeFromUtf8(rest, out var rune, out var length) == OperationStatus.Done
                && (!Rune.IsControl(rune) || rune.Value is '\t' or '\n' or '\r');
            isText &= isShown;
            if (isShown && rune.Value != '\\')
            {
                text.Append(rune.ToString());
            }
            else
            {
                foreach (var one in rest[..length])
                {
                    text.Append($"\\x{one:X2}");
                }
            }

            rest = rest[length..];
        }

        return new(bytes.ToArray(), isText ? Encoding.UTF8.GetString(bytes) : text.ToString(), isText);
    }

    /// <summary>Does not cut within a character, so that the beginning of a text is text.</summary>
    public static ShownBytes OfBeginning(ReadOnlySpan<byte> bytes, int maxBytes)
    {
        var length = Math.Min(bytes.Length, maxBytes);
        while (length < bytes.Length && length > Math.Max(0, maxBytes - 3) && (bytes[length] & 0xC0) == 0x80)
        {
            length--;
        }

        return Of(bytes[..length]);
    }

    /// <summary>The beginning of a text, without half of a surrogate pair.</summary>
    public static string Cut(string text, int maxLength) =>
        text.Length <= maxLength ? text : text[..(char.IsLowSurrogate(text[maxLength]) ? maxLength - 1 : maxLength)];
}
