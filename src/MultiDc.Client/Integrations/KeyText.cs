using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace MultiDc.Client.Integrations;

/// <summary>Makes keys and names of locks from any text. Different texts get different keys. This is a stored format.</summary>
internal static class KeyText
{
    /// <summary>Returns the prefix and the text. If that is too long, a hash of the whole text replaces its end.</summary>
    /// <param name="prefix">ASCII. It must leave 45 bytes for the hash.</param>
    /// <param name="text">Any text.</param>
    /// <param name="maxBytes">The greatest size of the result in UTF-8.</param>
    public static string Join(string prefix, string text, int maxBytes)
    {
        var key = prefix + Escape(text);
        if (Encoding.UTF8.GetByteCount(key) <= maxBytes)
        {
            return key;
        }

        // Escaped text never has two percent signs in a row, so no short text has this key.
        var bytes = Encoding.UTF8.GetBytes(key);
        var hash = $"%%{Base64Url.EncodeToString(SHA256.HashData(bytes))}";
        var kept = maxBytes - hash.Length;
        while ((bytes[kept] & 0xC0) == 0x80)
        {
            // Do not cut a character in two.
            kept--;
        }

        return Encoding.UTF8.GetString(bytes, 0, kept) + hash;
    }

    // UTF-8 cannot hold half of a surrogate pair. Braces stay, so that a {tag} chooses the shard as in any other key.
    private static string Escape(string text)
    {
        if (!text.Contains('%') && !text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF'))
        {
            return text;
        }

        var escaped = new StringBuilder();
        for (var rest = text.AsSpan(); !rest.IsEmpty;)
        {
            var isWhole = Rune.DecodeFromUtf16(rest, out _, out var length) == OperationStatus.Done;
            _ = isWhole && rest[0] != '%' ? escaped.Append(rest[..length]) : escaped.Append($"%{(int)rest[0]:X2}");
            rest = rest[length..];
        }

        return escaped.ToString();
    }
}
