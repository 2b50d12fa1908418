using System.Buffers.Text;
using System.Text;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>A cursor is <c>1.</c> and the last returned key in Base64url, without the application's name. Users store them.</summary>
internal static class Cursors
{
    private const string Version = "1.";

    public static string Of(string key) => Version + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(WithoutApplication(key)));

    /// <summary>Returns the key of a cursor.</summary>
    /// <param name="after">The cursor.</param>
    /// <param name="prefix">The prefix of all keys that the query can return.</param>
    /// <exception cref="ArgumentException">No such query has returned the cursor.</exception>
    public static byte[] Parse(string after, string prefix) => TryParse(after, prefix) ?? throw new ArgumentException(
        "The cursor does not belong to this query. Pass the Cursor of a result from the same index and version, or from a scan of "
        + "the same grain class. If a deployment has changed the indexed values since, start again at the first page.",
        nameof(after));

    /// <summary>Returns the entry of a cursor. That of a 0.6.0 silo has no fingerprint, and continues in any copy of its index.</summary>
    /// <exception cref="ArgumentException">No query of this copy has returned the cursor.</exception>
    public static byte[] ParseEntry(string after, IndexKeys keys)
    {
        var earlier = keys.AllEntries.Replace($"/{keys.Id}/", $"/{IndexIds.DeclaredOf(keys.Id)}/", StringComparison.Ordinal);
        if (TryParse(after, earlier) is { } key)
        {
            byte[] entry = [.. Encoding.UTF8.GetBytes(keys.AllEntries), .. key.AsSpan(Encoding.UTF8.GetByteCount(earlier))];
            if (entry.Length < KeyLimits.MaxKeyBytes)
            {
                return entry;
            }
        }

        return Parse(after, keys.AllEntries);
    }

    private static byte[]? TryParse(string after, string prefix)
    {
        if (after.Length > 2 * KeyLimits.MaxKeyBytes || !after.StartsWith(Version, StringComparison.Ordinal)
            || !Base64Url.IsValid(after.AsSpan(Version.Length)))
        {
            return null;
        }

        var application = Encoding.UTF8.GetBytes(prefix[..^WithoutApplication(prefix).Length]);
        byte[] key = [.. application, .. Base64Url.DecodeFromChars(after.AsSpan(Version.Length))];
        return key.Length < KeyLimits.MaxKeyBytes && key.AsSpan().StartsWith(Encoding.UTF8.GetBytes(prefix)) ? key : null;
    }

    private static string WithoutApplication(string key) => key[(key.IndexOf('/', StringComparison.Ordinal) + 1)..];
}
