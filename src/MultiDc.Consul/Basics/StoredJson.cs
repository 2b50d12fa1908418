using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Consul.Basics;

/// <summary>A record that is stored as JSON.</summary>
internal abstract record StoredRecord
{
    [JsonPropertyOrder(-1), JsonRequired]
    public int Format { get; init; } = StoredJson.Format;

    /// <summary>False if it has what this version never writes, such as null in a list.</summary>
    public virtual bool IsWellFormed() => true;
}

/// <summary>Reads and writes records. Native clients with rights on a prefix can write anything there, so reading never throws.</summary>
internal static class StoredJson
{
    public const int Format = 1;

    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        IgnoreReadOnlyProperties = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase, allowIntegerValues: false) },
    };

    public static byte[] Write<T>(T record)
        where T : StoredRecord => JsonSerializer.SerializeToUtf8Bytes(record, Options);

    /// <summary>Null if the bytes are no such record, or one of a later format.</summary>
    public static T? Read<T>(ReadOnlyMemory<byte> bytes)
        where T : StoredRecord
    {
        try
        {
            return !bytes.IsEmpty && JsonSerializer.Deserialize<T>(bytes.Span, Options) is { Format: Format } record
                && record.IsWellFormed()
                ? record : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
