using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace MultiDc.Json;

/// <summary>The members of a JSON object, under the names that the application's options give them.</summary>
internal readonly struct JsonMembers(JsonElement json, JsonSerializerOptions options)
{
    private const string Base64 = "Base64";

    public static string NameOf(string name, JsonSerializerOptions options) => options.PropertyNamingPolicy?.ConvertName(name) ?? name;

    /// <summary>Release 0.2.0 wrote an id as an object with the member <c>Value</c>.</summary>
    public static JsonElement? Unwrap(JsonElement id) => id.ValueKind == JsonValueKind.Object ? Find(id, "Value") : id;

    public static ulong NumberOf(JsonElement id) =>
        Unwrap(id) is { ValueKind: JsonValueKind.Number } number && number.TryGetUInt64(out var value) ? value
        : throw new JsonException("a revision, a version or a lease must be a whole number that is not negative");

    public static void WriteBytes(Utf8JsonWriter writer, string name, ReadOnlySpan<byte> bytes, JsonSerializerOptions options)
    {
        if (Utf8.IsValid(bytes))
        {
            writer.WriteString(NameOf(name, options), bytes);
        }
        else
        {
            writer.WriteBase64String(NameOf(name + Base64, options), bytes);
        }
    }

    /// <summary>Null if the member is missing or null.</summary>
    public JsonElement? Find(string name) => Find(json, NameOf(name, options));

    public bool IsObject(string name) => Find(name) is { ValueKind: JsonValueKind.Object };

    public ulong? Number(string name) => Find(name) is { } found ? NumberOf(found) : null;

    public ReadOnlyMemory<byte> Bytes(string name, bool isBase64) => Find(isBase64 ? name : name + Base64) is { } encoded
        ? encoded.TryGetBytesFromBase64(out var bytes) ? bytes : throw new JsonException($"'{name}' is not base64")
        : Encoding.UTF8.GetBytes(Find(name)?.GetString() ?? throw new JsonException($"'{name}' is missing"));

    private static JsonElement? Find(JsonElement json, string name) => json.EnumerateObject()
        .Where(member => member.Name.Equals(name, StringComparison.OrdinalIgnoreCase) && member.Value.ValueKind != JsonValueKind.Null)
        .Select(static member => (JsonElement?)member.Value).FirstOrDefault();
}
