using System.Text;
using System.Text.Json;

namespace MultiDc.OrleansProviders.Shared;

/// <summary>Each stored value begins with the version of its format. It is text, so that <c>multidc get</c> can show the value.</summary>
internal static class StoredValue
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static int MaxContentBytes => KeyLimits.MaxValueBytes - Header.Length;

    private static ReadOnlySpan<byte> Header => "1:"u8;

    public static byte[] Of(ReadOnlySpan<byte> content) => [.. Header, .. content];

    public static byte[] OfJson<T>(T content) => Of(ToJson(content));

    public static byte[] ToJson<T>(T content) => JsonSerializer.SerializeToUtf8Bytes(content, Json);

    public static ReadOnlyMemory<byte> ContentOf(KeyValueEntry entry) =>
        entry.Value.Span.StartsWith(Header) ? entry.Value[Header.Length..] : throw Unreadable(entry, "its format is not version 1");

    public static T JsonOf<T>(KeyValueEntry entry) => JsonOf<T>(entry, ContentOf(entry).Span);

    public static T JsonOf<T>(KeyValueEntry entry, ReadOnlySpan<byte> content)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(content, Json) ?? throw Unreadable(entry, "it is null");
        }
        catch (Exception exception) when (exception is JsonException or FormatException)
        {
            throw Unreadable(entry, exception.Message.TrimEnd('.'));
        }
    }

    /// <summary>Orleans means UTC where a time does not say so.</summary>
    public static DateTime Utc(DateTime time) =>
        time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : DateTime.SpecifyKind(time, DateTimeKind.Utc);

    public static string KeyOf(KeyValueEntry entry) => Encoding.UTF8.GetString(entry.Key.Span);

    public static OrleansException Unreadable(KeyValueEntry entry, string why) => new(
        $"The value of key '{KeyOf(entry)}' in MultiDc cannot be read: {why}. If a newer release of MultiDc.OrleansProviders wrote it, "
        + "upgrade this silo. If another program wrote it, delete the key.");
}
