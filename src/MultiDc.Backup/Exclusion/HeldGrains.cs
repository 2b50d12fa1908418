using System.Text;
using System.Text.Json.Nodes;

namespace MultiDc.Backup.Exclusion;

/// <summary>The grains that a restore keeps inactive. The Orleans providers read its stored form as a RestoreHold. Pure.</summary>
/// <param name="Tags">The grains' tags. One without the closing brace stands for all tags that begin with it.</param>
/// <param name="Discarded">The tags of the grains that must not write while they are deactivated.</param>
internal sealed record HeldGrains(string[] Tags, string[] Discarded)
{
    // Every silo reads the record again at each renewal. Beyond this, it names types instead of grains.
    private const int MaxListedChars = 64 * 1024;

    public static HeldGrains All { get; } = new(["{"], []);

    /// <param name="grains">The ids of the grains, as they appear in keys.</param>
    /// <param name="discarded">Those whose memory must not be saved.</param>
    public static HeldGrains Of(IReadOnlyCollection<string> grains, IEnumerable<string> discarded) =>
        grains.Sum(static id => (long)id.Length) <= MaxListedChars
            ? new([.. grains.Select(TagOf)], [.. discarded.Select(TagOf)])
            : new([.. grains.Select(static id => $"{{{TypeOf(id)}").Distinct()], []);

    /// <summary>True if it can have a grain of this type, which is named without its generic arguments.</summary>
    public bool HasType(string type) => Tags.Select(static tag => Uri.UnescapeDataString(TypeOf(tag[1..])))
        .Select(static start => start.IndexOf('[') is > 0 and var arguments ? $"{start[..arguments]}/" : start)
        .Any(start => $"{type}/".StartsWith(start, StringComparison.Ordinal));

    public byte[] ToValue() =>
        Encoding.UTF8.GetBytes("1:" + new JsonObject { ["grains"] = ArrayOf(Tags), ["discarded"] = ArrayOf(Discarded) }.ToJsonString());

    private static string TagOf(string id) => $"{{{id}}}";

    // It includes the slash, unless a long id was shortened within the type's name.
    private static string TypeOf(string id) => id.IndexOf('/') is >= 0 and var slash ? id[..(slash + 1)] : id.Split("%%")[0];

    private static JsonArray ArrayOf(string[] texts) => [.. texts.Select(static text => (JsonNode)text)];
}
