using System.Globalization;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>The ETag of a state. The default is that of an absent one.</summary>
/// <param name="Revision">The last change of its key.</param>
/// <param name="Parts">The id of a large state's parts. So the next write deletes them without a read, in whichever silo.</param>
internal readonly record struct StateETag(ulong Revision, Guid? Parts)
{
    public string? Text => Revision == 0 ? null : Parts is { } id ? $"{Revision}:{id:N}" : $"{Revision}";

    /// <summary>The ETag of another provider matches nothing.</summary>
    public static StateETag Parse(string? text) => text?.Split(':') switch
    {
        null or [""] => default,
        [var revision] => new(RevisionOf(revision), null),
        [var revision, var parts] when Guid.TryParseExact(parts, "N", out var id) => new(RevisionOf(revision), id),
        _ => new(ulong.MaxValue, null),
    };

    public Compare IsOf(string key) => When.ModifiedAt(key, new(Revision));

    private static ulong RevisionOf(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var revision) && revision > 0 ? revision : ulong.MaxValue;
}
