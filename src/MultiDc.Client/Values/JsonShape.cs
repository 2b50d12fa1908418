using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>Relates stored JSON to the metadata of the type that reads it.</summary>
internal static class JsonShape
{
    public const int DefaultMaxDepth = 64;

    private static readonly ConditionalWeakTable<JsonTypeInfo, Dictionary<string, JsonPropertyInfo>> ByName = [];

    /// <summary>Parses without copying, so that <see cref="OffsetOf"/> finds each part in the bytes.</summary>
    public static JsonDocument Parse(ReadOnlyMemory<byte> bytes, JsonSerializerOptions options) => JsonDocument.Parse(bytes, new()
    {
        AllowTrailingCommas = options.AllowTrailingCommas,
        CommentHandling = options.ReadCommentHandling,
        MaxDepth = options.MaxDepth,
    });

    public static int OffsetOf(ReadOnlySpan<byte> part, ReadOnlyMemory<byte> bytes) =>
        bytes.Span.Overlaps(part, out var offset) ? offset : throw new ArgumentException("it is not a part of the bytes", nameof(part));

    /// <summary>The position of an object's closing brace.</summary>
    public static int EndOf(JsonElement json, ReadOnlyMemory<byte> bytes) => OffsetOf(JsonMarshal.GetRawUtf8Value(json)[^1..], bytes);

    /// <summary>The metadata that reads the JSON, which may be that of a subtype or a union's case. Null if a converter reads it.</summary>
    public static JsonTypeInfo? Resolve(JsonElement json, Type declared, JsonSerializerOptions options)
    {
        if (json.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)
            || !options.TryGetTypeInfo(declared, out var info) || info.Kind == JsonTypeInfoKind.None)
        {
            return null;
        }

        if (Nullable.GetUnderlyingType(declared) is { } underlying)
        {
            return Resolve(json, underlying, options);
        }

        if (info.Kind == JsonTypeInfoKind.Union)
        {
            return FindCase(json, info) is { } type ? Resolve(json, type, options) : null;
        }

        if (Classify(json, info) is { } classified)
        {
            return options.GetTypeInfo(classified);
        }

        if (info.PolymorphismOptions is { } subtypes && json.ValueKind == JsonValueKind.Object
            && json.TryGetProperty(subtypes.TypeDiscriminatorPropertyName, out var name)
            && subtypes.DerivedTypes.FirstOrDefault(one => $"{one.TypeDiscriminator}" == $"{name}").DerivedType is { } derived)
        {
            return options.GetTypeInfo(derived);
        }

        return info;
    }

    public static JsonTypeInfo? Resolve(JsonElement json, JsonPropertyInfo member) =>
        member.CustomConverter is null ? Resolve(json, member.PropertyType, member.Options) : null;

    /// <summary>The elements of a collection, or the values of a dictionary, in their stored order.</summary>
    public static IEnumerable<JsonElement> ItemsOf(JsonElement json, JsonTypeInfo info)
    {
        if (json.ValueKind == JsonValueKind.Array)
        {
            return info.Kind == JsonTypeInfoKind.Enumerable ? json.EnumerateArray() : [];
        }

        if (info.Kind == JsonTypeInfoKind.Dictionary)
        {
            return json.EnumerateObject().Select(static entry => entry.Value);
        }

        // With preserved references, or with a type discriminator, an object wraps the elements.
        return json.TryGetProperty("$values", out var values) && values.ValueKind == JsonValueKind.Array ? values.EnumerateArray() : [];
    }

    public static JsonPropertyInfo? FindMember(JsonTypeInfo info, string name) =>
        ByName.GetValue(info, IndexMembers).GetValueOrDefault(name);

    /// <summary>Replaces ranges of bytes that do not overlap.</summary>
    public static byte[] Edit(ReadOnlyMemory<byte> bytes, IEnumerable<JsonEdit> edits)
    {
        using var result = new MemoryStream();
        var copied = 0;
        foreach (var edit in edits.OrderBy(static edit => edit.Offset))
        {
            result.Write(bytes.Span[copied..edit.Offset]);
            result.Write(edit.Replacement);
            copied = edit.Offset + edit.Length;
        }

        result.Write(bytes.Span[copied..]);
        return result.ToArray();
    }

    // Without a classifier, a union can be read only if a single case is written as an object, and a single one as an array.
    private static Type? FindCase(JsonElement json, JsonTypeInfo union) =>
        Classify(json, union) ?? union.UnionCases.Select(static one => one.CaseType).FirstOrDefault(type =>
            (json.ValueKind, union.Options.GetTypeInfo(type).Kind) is (JsonValueKind.Array, JsonTypeInfoKind.Enumerable)
                or (JsonValueKind.Object, JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary));

    private static Type? Classify(JsonElement json, JsonTypeInfo info)
    {
        if (info.TypeClassifier is not { } classify)
        {
            return null;
        }

        var settings = new JsonReaderOptions
        {
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
            MaxDepth = info.Options.MaxDepth,
        };
        var reader = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(json), settings);
        reader.Read();
        return classify(ref reader);
    }

    private static Dictionary<string, JsonPropertyInfo> IndexMembers(JsonTypeInfo info)
    {
        var names = info.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        return info.Properties.Where(static one => !one.IsExtensionData).DistinctBy(static one => one.Name, names)
            .ToDictionary(static one => one.Name, names);
    }
}

/// <summary>A range of bytes, and what takes its place.</summary>
internal readonly record struct JsonEdit(int Offset, int Length, byte[] Replacement);
