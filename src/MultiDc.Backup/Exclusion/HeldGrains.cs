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

    // A tag has at most 602 bytes, each of which JSON can turn into six. So a page always fits into a value.
    private const int TagsPerPage = 250;

    public static HeldGrains All { get; } = new(["{"], []);

    public int PageCount => (Discarded.Length + TagsPerPage - 1) / TagsPerPage;

    /// <param name="grains">The ids of the grains, as they appear in keys.</param>
    /// <param name="discarded">Those whose memory must not be saved.</param>
    public static HeldGrains Of(IReadOnlyCollection<string> grains, IEnumerable<string> discarded)
    {
        var tags = grains.Sum(static id => (long)id.Length) <= MaxListedChars
            ? grains.Select(TagOf)
            : grains.Select(static id => $"{{{TypeOf(id)}").Distinct();
        return new([.. tags], [.. discarded.Select(TagOf)]);
    }

    /// <summary>True if it can have a grain of this type, which is named without its generic arguments.</summary>
    public bool HasType(string type) => Tags.Select(static tag => Uri.UnescapeDataString(TypeOf(tag[1..])))
        .Select(static start => start.IndexOf('[') is > 0 and var arguments ? $"{start[..arguments]}/" : start)
        .Any(start => $"{type}/".StartsWith(start, StringComparison.Ordinal));

    public byte[] ToValue() => ValueOf(new JsonObject { ["grains"] = ArrayOf(Tags), ["discards"] = Discarded.Length > 0 });

    /// <summary>The values that list the discarded grains. They are not part of the hold, because they can be very many.</summary>
    public IEnumerable<byte[]> ToPages() => Discarded.Chunk(TagsPerPage).Select(static page => ValueOf(ArrayOf(page)));

    private static byte[] ValueOf(JsonNode content) => Encoding.UTF8.GetBytes($"1:{content.ToJsonString()}");

    private static string TagOf(string id) => $"{{{id}}}";

    // It includes the slash, unless a long id was shortened within the type's name.
    private static string TypeOf(string id) => id.IndexOf('/') is >= 0 and var slash ? id[..(slash + 1)] : id.Split("%%")[0];

    private static JsonArray ArrayOf(string[] texts) => [.. texts.Select(static text => (JsonNode)text)];
}
