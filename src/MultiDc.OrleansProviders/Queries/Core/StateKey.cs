using System.Text;
using System.Text.Unicode;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>The parts of the key of a grain's state.</summary>
/// <param name="Tag">The grain's escaped ID, with its braces.</param>
/// <param name="Suffix">The closing brace, a slash and the escaped name of the state.</param>
internal sealed record StateKey(string Tag, string Suffix)
{
    public string Name => Uri.UnescapeDataString(Suffix[2..]);

    /// <summary>Null for the parts and holders of states, and for keys that no grain would read.</summary>
    public static StateKey? Parse(ApplicationKeys application, ReadOnlySpan<byte> key)
    {
        var text = Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : "";
        var end = text.IndexOf("}/", StringComparison.Ordinal);
        if (!text.StartsWith(application.AllStates, StringComparison.Ordinal) || end < 0 || text.IndexOf('/', end + 2) >= 0)
        {
            return null;
        }

        var tag = text[application.AllStates.Length..(end + 1)];
        return IsTag(tag) ? new(tag, text[end..]) : null;
    }

    public string In(ApplicationKeys application) => $"{application.AllStates}{Tag}{Suffix[1..]}";

    public static bool IsTag(string tag) => ApplicationKeys.GrainOf(tag) is not null || IsShortenedTag(tag);

    /// <exception cref="OrleansException">The ID is so long that only its hash is stored.</exception>
    public static GrainId GrainOf(string tag, string key) => ApplicationKeys.GrainOf(tag) ?? throw IdTooLong(key);

    public static OrleansException IdTooLong(string key) => new(
        $"A query cannot return the grain of the state '{key}', because its ID is longer than 600 bytes and is stored only as a hash. "
        + "Give such grains shorter keys, or clear that state.");

    // Forty characters of up to four bytes, two percent signs and the hash.
    private static bool IsShortenedTag(string tag) =>
        tag is ['{', .. { Length: <= 146 } id, '}'] && ApplicationKeys.IsShortened(id) && !id.AsSpan().ContainsAny('{', '}');
}
