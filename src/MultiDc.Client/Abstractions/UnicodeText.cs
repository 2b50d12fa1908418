using System.Runtime.CompilerServices;
using System.Text;

namespace MultiDc;

/// <summary>
/// Converts text to UTF-8 for keys, values and names. A .NET string can contain half of a character, for example of an emoji that was cut
/// in two; UTF-8 cannot. Encoders write the same three bytes for every such half, so different texts would become one key. This class
/// rejects them.
/// </summary>
internal static class UnicodeText
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The text in UTF-8.</summary>
    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    public static byte[] ToBytes(string text, [CallerArgumentExpression(nameof(text))] string? name = null)
    {
        try
        {
            return Strict.GetBytes(text ?? throw new ArgumentNullException(name));
        }
        catch (EncoderFallbackException)
        {
            throw new ArgumentException(DescribeProblem(text), name);
        }
    }

    /// <summary>Describes where the text is not valid Unicode. Null if it is valid.</summary>
    public static string? DescribeProblem(string text)
    {
        for (var i = 0; i < text.Length; i++)
        {
            if (char.IsSurrogate(text[i]))
            {
                if (i + 1 == text.Length || !char.IsSurrogatePair(text[i], text[i + 1]))
                {
                    return $"the text is not valid Unicode: half of a character (U+{(int)text[i]:X4}) at position {i}. Was an emoji cut in two?";
                }

                i++;
            }
        }

        return null;
    }
}
