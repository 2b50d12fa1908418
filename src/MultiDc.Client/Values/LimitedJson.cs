using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>Writes JSON, and stops as soon as it exceeds the size of a value. So the cost does not grow with the object.</summary>
internal static class LimitedJson
{
    /// <summary>Refuses long text before System.Text.Json escapes it, which needs a buffer of up to six times its length.</summary>
    public static JsonConverter<string> Text { get; } = new TextConverter();

    /// <summary>Copies the application's options with such a converter, unless that would change the keys of dictionaries.</summary>
    public static JsonSerializerOptions WithLimitedText(JsonSerializerOptions options)
    {
        var limited = options.DictionaryKeyPolicy is null ? new(options) { Converters = { new TextConverter() } } : options;
        limited.MakeReadOnly(populateMissingResolver: true);
        return limited;
    }

    /// <exception cref="ValueTooLargeException">The JSON exceeds <see cref="KeyLimits.MaxValueBytes"/>.</exception>
    public static byte[] Write(object? value, JsonTypeInfo json)
    {
        var options = json.Options;
        var settings = new JsonWriterOptions
        {
            Encoder = options.Encoder,
            Indented = options.WriteIndented,
            IndentCharacter = options.IndentCharacter,
            IndentSize = options.IndentSize,
            NewLine = options.NewLine,
            MaxDepth = options.MaxDepth == 0 ? JsonShape.DefaultMaxDepth : options.MaxDepth,
            SkipValidation = true,
        };

        // The writer has nothing to free, and its disposal would flush again after a failure.
        var buffer = new Buffer();
        var writer = new Utf8JsonWriter(buffer, settings);
        using (PrivateFields.BeginValue())
        {
            JsonSerializer.Serialize(writer, value, json);
        }

        return buffer.ToArray();
    }

    /// <exception cref="ValueTooLargeException">The size exceeds <see cref="KeyLimits.MaxValueBytes"/>.</exception>
    public static void RequireFitting(long bytes)
    {
        if (bytes > KeyLimits.MaxValueBytes)
        {
            throw new ValueTooLargeException();
        }
    }

    private sealed class Buffer : IBufferWriter<byte>
    {
        // The writer asks for three bytes per character, and a few more.
        private const int MaxOverestimate = 4;

        private readonly ArrayBufferWriter<byte> written = new();

        public byte[] ToArray() => written.WrittenSpan.ToArray();

        public void Advance(int count)
        {
            RequireFitting((long)written.WrittenCount + count);
            written.Advance(count);
        }

        public Memory<byte> GetMemory(int sizeHint = 0)
        {
            RequireFitting(sizeHint / MaxOverestimate);
            return written.GetMemory(sizeHint);
        }

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
    }

    private sealed class TextConverter : JsonConverter<string>
    {
        public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString();

        public override string ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString()!;

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options)
        {
            RequireFitting(value.Length);
            writer.WriteStringValue(value);
        }

        public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options)
        {
            RequireFitting(value.Length);
            writer.WritePropertyName(value);
        }
    }
}
