using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>Writes JSON, and stops as soon as it exceeds the size of a value. So the cost does not grow with the object.</summary>
internal static class LimitedJson
{
    private static readonly LimitingEncoder DefaultEncoder = new(JavaScriptEncoder.Default);

    /// <exception cref="ValueTooLargeException">The JSON exceeds <see cref="KeyLimits.MaxValueBytes"/>.</exception>
    public static byte[] Write(object? value, JsonTypeInfo json)
    {
        var options = json.Options;
        var settings = new JsonWriterOptions
        {
            Encoder = options.Encoder is { } own ? new LimitingEncoder(own) : DefaultEncoder,
            Indented = options.WriteIndented,
            IndentCharacter = options.IndentCharacter,
            IndentSize = options.IndentSize,
            NewLine = options.NewLine,
            MaxDepth = options.MaxDepth == 0 ? JsonShape.DefaultMaxDepth : options.MaxDepth,
            SkipValidation = true,
        };

        // The writer has nothing to free, and its disposal would flush again after a failure.
        using var buffer = new Buffer();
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

    private sealed class Buffer : IBufferWriter<byte>, IDisposable
    {
        // The writer asks for three bytes per character, and a few more.
        private const int MaxOverestimate = 4;

        private byte[] rented = ArrayPool<byte>.Shared.Rent(16 * 1024);
        private int length;

        public byte[] ToArray() => rented[..length];

        public void Advance(int count)
        {
            RequireFitting((long)length + count);
            length += count;
        }

        public Memory<byte> GetMemory(int sizeHint = 0)
        {
            RequireFitting(sizeHint / MaxOverestimate);
            if (sizeHint >= rented.Length - length)
            {
                var larger = ArrayPool<byte>.Shared.Rent(length + Math.Max(sizeHint, rented.Length));
                rented.AsSpan(0, length).CopyTo(larger);
                Dispose();
                rented = larger;
            }

            return rented.AsMemory(length);
        }

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

        public void Dispose()
        {
            rented.AsSpan(0, length).Clear();
            ArrayPool<byte>.Shared.Return(rented);
        }
    }

    // Refuses long text before the writer escapes it, which needs a buffer of six times its length. A converter for strings would do
    // that too, but it would make every union with a string ambiguous.
    private sealed class LimitingEncoder(JavaScriptEncoder inner) : JavaScriptEncoder
    {
        public override int MaxOutputCharactersPerInputCharacter => inner.MaxOutputCharactersPerInputCharacter;

        public override unsafe int FindFirstCharacterToEncode(char* text, int textLength)
        {
            RequireFitting(textLength);
            return inner.FindFirstCharacterToEncode(text, textLength);
        }

        public override int FindFirstCharacterToEncodeUtf8(ReadOnlySpan<byte> utf8Text)
        {
            RequireFitting(utf8Text.Length);
            return inner.FindFirstCharacterToEncodeUtf8(utf8Text);
        }

        public override bool WillEncode(int unicodeScalar) => inner.WillEncode(unicodeScalar);

        public override unsafe bool TryEncodeUnicodeScalar(
            int unicodeScalar, char* buffer, int bufferLength, out int numberOfCharactersWritten) =>
            inner.TryEncodeUnicodeScalar(unicodeScalar, buffer, bufferLength, out numberOfCharactersWritten);

        public override OperationStatus Encode(
            ReadOnlySpan<char> source, Span<char> destination, out int charsConsumed, out int charsWritten, bool isFinalBlock = true) =>
            inner.Encode(source, destination, out charsConsumed, out charsWritten, isFinalBlock);

        public override OperationStatus EncodeUtf8(
            ReadOnlySpan<byte> utf8Source, Span<byte> utf8Destination, out int bytesConsumed, out int bytesWritten,
            bool isFinalBlock = true) =>
            inner.EncodeUtf8(utf8Source, utf8Destination, out bytesConsumed, out bytesWritten, isFinalBlock);
    }
}
