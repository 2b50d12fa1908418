using System.Text;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>A grain that has stored state.</summary>
/// <param name="Tag">Its escaped ID, as in its keys.</param>
/// <param name="States">The names of its states.</param>
internal sealed record InspectedGrain(string Tag, IReadOnlyList<string> States)
{
    /// <summary>True if the ID is so long that the keys have only its beginning and a hash.</summary>
    public bool IsShortened => ApplicationKeys.IsShortened(Tag);

    /// <summary>The ID in the form TYPE/KEY, or its stored form if it is shortened. It need not be text.</summary>
    public byte[] Id => ApplicationKeys.GrainOf(Tag) is { } grain
        ? [.. grain.Type.AsSpan(), (byte)'/', .. grain.Key.AsSpan()]
        : Encoding.UTF8.GetBytes(Tag[1..^1]);

    /// <summary>The grain type. It ends with three dots if shortening has cut it.</summary>
    public string Type
    {
        get
        {
            var slash = Tag.IndexOf('/', StringComparison.Ordinal);
            return Uri.UnescapeDataString(slash >= 0 ? Tag[1..slash] : $"{Tag[1..Tag.LastIndexOf("%%", StringComparison.Ordinal)]}...");
        }
    }
}

/// <summary>A grain type, and the number of its grains that have stored state.</summary>
internal sealed record InspectedType(string Type, long Grains);
