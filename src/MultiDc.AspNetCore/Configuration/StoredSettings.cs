using System.Text;
using System.Text.Unicode;

namespace MultiDc.AspNetCore.Configuration;

/// <summary>
/// The format of settings. People write them, so a value is plain UTF-8. A value that begins with the byte FF, which UTF-8 never has, is of
/// the kind that its second byte names. The only kind is 01: null. Pure.
/// </summary>
internal static class StoredSettings
{
    private static ReadOnlySpan<byte> Null => [0xFF, 0x01];

    /// <param name="prefix">The ASCII text before each setting's name.</param>
    /// <param name="entries">The entries with that prefix.</param>
    /// <exception cref="FormatException">A setting is not text, or two differ only in case.</exception>
    public static Dictionary<string, string?> Parse(string prefix, IEnumerable<KeyValueEntry> entries)
    {
        var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in entries)
        {
            var name = Encoding.UTF8.GetString(entry.Key.Span[prefix.Length..]);
            var isNull = entry.Value.Span.SequenceEqual(Null);
            if (!Utf8.IsValid(entry.Key.Span) || !(isNull || Utf8.IsValid(entry.Value.Span)))
            {
                throw new FormatException($"The setting '{prefix}{name}' is not text in UTF-8. Put it again as text, or delete it.");
            }

            if (!settings.TryAdd(name, isNull ? null : TextOf(entry.Value.Span)))
            {
                var other = settings.Keys.First(key => settings.Comparer.Equals(key, name));
                throw new FormatException($"The settings '{prefix}{other}' and '{prefix}{name}' differ only in case. Delete one of them.");
            }
        }

        return settings;
    }

    // Editors and shells of Windows begin a file with a byte-order mark.
    private static string TextOf(ReadOnlySpan<byte> value) =>
        Encoding.UTF8.GetString(value.StartsWith(Encoding.UTF8.Preamble) ? value[Encoding.UTF8.Preamble.Length..] : value);
}
