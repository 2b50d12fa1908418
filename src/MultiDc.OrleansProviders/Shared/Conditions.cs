using System.Globalization;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.OrleansProviders.Shared;

/// <summary>An ETag is the revision of a key's last change, so it means the same in all silos and datacenters.</summary>
internal static class Conditions
{
    /// <summary>The key is still as it was read. Null: it was absent.</summary>
    public static Compare Unchanged(string key, KeyValueEntry? read) => Is(key, read?.ModifyRevision.Value ?? 0);

    /// <summary>The key has this ETag. Without an ETag, it is absent. The ETag of another provider matches nothing.</summary>
    public static Compare HasETag(string key, string? etag) => Is(
        key,
        string.IsNullOrEmpty(etag) ? 0
        : ulong.TryParse(etag, NumberStyles.None, CultureInfo.InvariantCulture, out var revision) && revision > 0 ? revision
        : ulong.MaxValue);

    /// <summary>The key has this revision. Zero: it is absent.</summary>
    public static Compare Is(string key, ulong revision) =>
        Compare.ModifyRevision(Encoding.UTF8.GetBytes(key), CompareRelation.Equal, new(revision));
}
