using System.Text.Json;
using System.Text.Unicode;

namespace MultiDc.Consul.Basics;

/// <summary>
/// An object in a request's body. Names match in any case and with or without underscores, as clients send all these forms. A member that
/// is null counts as absent. A member of the wrong type is refused by its name.
/// </summary>
internal readonly struct JsonFields
{
    private static readonly JsonDocumentOptions Plain = new() { AllowDuplicateProperties = false, MaxDepth = 8 };

    private readonly JsonElement element;

    private JsonFields(JsonElement element) => this.element = element;

    /// <summary>True if no member has a value.</summary>
    public bool IsEmpty => element.ValueKind != JsonValueKind.Object || !element.EnumerateObject().Any(static one => HasValue(one.Value));

    /// <summary>Reads a body that is an object, <c>null</c> or nothing.</summary>
    public static JsonFields Parse(ReadOnlyMemory<byte> body) => ObjectOf(Root(body), "the body");

    /// <summary>Reads a body that is an array of objects.</summary>
    public static JsonFields[] ParseArray(ReadOnlyMemory<byte> body) =>
        Root(body) is { ValueKind: not JsonValueKind.Undefined } root
            ? ArrayOf(root, "the body", ObjectOf) : throw Wrong("there is no body");

    /// <summary>True if the member is there, and is not empty, zero or false.</summary>
    public bool Has(string name) => HasValue(Find(name));

    /// <summary>True if the member is there, even if it is empty.</summary>
    public bool Names(string name) => !IsAbsent(Find(name));

    /// <summary>Refuses a member with a value that is none of these. A misspelled check would leave its service healthy for ever.</summary>
    public void RequireOnly(string[] names)
    {
        foreach (var member in element.ValueKind == JsonValueKind.Object ? element.EnumerateObject() : Enumerable.Empty<JsonProperty>())
        {
            if (HasValue(member.Value) && !names.Any(name => IsNamed(member, name)))
            {
                throw Wrong($"unknown field \"{member.Name}\"");
            }
        }
    }

    /// <summary>There is one namespace, and no peer. What is meant for another must not change this one.</summary>
    public JsonFields RequireOwnScope()
    {
        foreach (var name in (ReadOnlySpan<string>)["Namespace", "Partition", "PeerName"])
        {
            if (Text(name) is not "" and var value && (name, value) is not ("Namespace" or "Partition", "default"))
            {
                throw RefusedException.BadRequest($"{name} is not served. MultiDc has no namespaces, partitions or peers");
            }
        }

        return this;
    }

    /// <summary>An object as it was sent. Null if it has no value.</summary>
    public JsonElement? Raw(string name) => Object(name) is not { IsEmpty: false, element: var raw } ? null
        : IsPlainObject(raw) ? raw : throw Wrong($"{name} has a member twice, broken text, or more than {Plain.MaxDepth} levels");

    /// <summary>True if it can be stored, filtered and sent again.</summary>
    public static bool IsPlainObject(JsonElement raw)
    {
        try
        {
            return JsonSerializer.Serialize(JsonElement.Parse(raw.GetRawText(), Plain)) is ['{', ..];
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or ArgumentException)
        {
            return false;
        }
    }

    public string Text(string name) => TextOf(Find(name), name);

    public string[] Texts(string name) => ArrayOf(Find(name), name, TextOf);

    public JsonFields Object(string name) => ObjectOf(Find(name), name);

    public JsonFields[] Objects(string name) => ArrayOf(Find(name), name, ObjectOf);

    public Dictionary<string, string> TextMap(string name) => MapOf(name, TextOf);

    public Dictionary<string, string[]> TextsMap(string name) => MapOf(name, static (value, key) => ArrayOf(value, key, TextOf));

    public Dictionary<string, JsonFields> ObjectMap(string name) => MapOf(name, ObjectOf);

    public bool Flag(string name) => Find(name) is var value && !IsAbsent(value)
        && (value.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? value.GetBoolean() : throw Wrong($"{name} must be true or false"));

    public ulong Number(string name, ulong most = ulong.MaxValue) => Find(name) is var value && IsAbsent(value) ? 0
        : value.ValueKind == JsonValueKind.Number && value.TryGetUInt64(out var number) && number <= most ? number
        : throw Wrong($"{name} must be a whole number from 0 to {most}");

    public byte[] Base64(string name) => Find(name) is var value && IsAbsent(value) ? []
        : value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out var bytes) ? bytes
        : throw Wrong($"{name} must be base64 text");

    /// <summary>A duration as text, or as a number of nanoseconds. Null if it is absent or empty.</summary>
    public TimeSpan? Duration(string name) => Find(name).ValueKind == JsonValueKind.Number
        ? TimeSpan.FromTicks((long)Number(name, long.MaxValue) / TimeSpan.NanosecondsPerTick)
        : Text(name) is not { Length: > 0 } text ? null
        : GoDuration.Parse(text) ?? throw Wrong($"{name} \"{text}\" is not a duration, such as \"30s\" or \"1m30s\"");

    /// <summary>The same, but a number below 1,000 means seconds. Consul reads a session's lock delay so.</summary>
    public TimeSpan? DurationOrSeconds(string name) => Find(name).ValueKind == JsonValueKind.Number && Number(name) is < 1000 and var small
        ? TimeSpan.FromSeconds((long)small)
        : Duration(name);

    private static JsonElement Root(ReadOnlyMemory<byte> body)
    {
        var text = body.Span.StartsWith("\uFEFF"u8) ? body.Span[3..] : body.Span;
        if (!Utf8.IsValid(text) || text.Contains((byte)0))
        {
            throw Wrong(text.Contains((byte)0) ? "the body is not UTF-8, but perhaps UTF-16" : "the body is not UTF-8");
        }

        try
        {
            return text.Trim(" \t\r\n"u8).IsEmpty ? default : JsonElement.Parse(text);
        }
        catch (JsonException exception)
        {
            throw Wrong($"the body is not JSON, in line {exception.LineNumber + 1} at byte {exception.BytePositionInLine + 1}");
        }
    }

    private JsonElement Find(string name) => element.ValueKind != JsonValueKind.Object ? default : element.EnumerateObject()
        .LastOrDefault(one => IsNamed(one, name)).Value;

    private static bool IsNamed(JsonProperty member, string name) =>
        Whole(() => member.Name).Replace("_", "").Equals(name, StringComparison.OrdinalIgnoreCase);

    private Dictionary<string, T> MapOf<T>(string name, Func<JsonElement, string, T> read)
    {
        var map = new Dictionary<string, T>();
        if (Object(name).element is { ValueKind: JsonValueKind.Object } members)
        {
            foreach (var member in members.EnumerateObject())
            {
                map[Whole(() => member.Name)] = read(member.Value, $"each value of {name}");
            }
        }

        return map;
    }

    private static T[] ArrayOf<T>(JsonElement value, string name, Func<JsonElement, string, T> read) => IsAbsent(value) ? []
        : value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray().Select(one => read(one, $"each item of {name}"))]
        : throw Wrong($"{name} must be an array");

    private static JsonFields ObjectOf(JsonElement value, string name) =>
        IsAbsent(value) || value.ValueKind == JsonValueKind.Object ? new(value) : throw Wrong($"{name} must be an object");

    private static string TextOf(JsonElement value, string name) =>
        IsAbsent(value) ? "" : value.ValueKind == JsonValueKind.String
            ? Whole(() => value.GetString()!) : throw Wrong($"{name} must be text");

    private static string Whole(Func<string> read)
    {
        try
        {
            return read();
        }
        catch (InvalidOperationException)
        {
            throw Wrong("a text has half of a surrogate pair");
        }
    }

    private static bool IsAbsent(JsonElement value) => value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    private static bool HasValue(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => !new JsonFields(value).IsEmpty,
        JsonValueKind.Array => value.GetArrayLength() > 0,
        JsonValueKind.String or JsonValueKind.Number => value.GetRawText() is not ("\"\"" or "0"),
        var kind => kind == JsonValueKind.True,
    };

    private static RefusedException Wrong(string problem) => RefusedException.BadRequest($"Request decode failed: {problem}");
}
