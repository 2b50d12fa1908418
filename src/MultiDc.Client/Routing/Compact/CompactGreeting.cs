using System.Buffers;
using System.Buffers.Binary;

namespace MultiDc.Routing.Compact;

/// <summary>
/// Agrees on records within the greetings that Orleans exchanges anyway. A greeting is a length (4, little-endian) and one object, and
/// Orleans ignores what follows that object. So a client appends a mark, and a gateway that knows the mark appends it too.
/// </summary>
internal static class CompactGreeting
{
    private const int MaxBytes = 1024;

    // The last byte is the version. No object of Orleans ends with it.
    private static ReadOnlySpan<byte> Mark => "MDC\u0001"u8;

    /// <summary>The greeting with its length. Empty if the bytes are no greeting, and null until enough of them have arrived.</summary>
    public static byte[]? Find(ReadOnlySequence<byte> received)
    {
        var reader = new SequenceReader<byte>(received);
        if (!reader.TryReadLittleEndian(out int length))
        {
            return null;
        }

        if (length is <= 0 or > MaxBytes)
        {
            return [];
        }

        return received.Length < sizeof(int) + length ? null : received.Slice(0, sizeof(int) + length).ToArray();
    }

    public static bool HasMark(byte[] greeting) =>
        greeting.Length > sizeof(int) + Mark.Length && greeting.AsSpan().EndsWith(Mark);

    public static byte[] AddMark(byte[] greeting) => CorrectLength([.. greeting, .. Mark]);

    public static byte[] RemoveMark(byte[] greeting) => HasMark(greeting) ? CorrectLength(greeting[..^Mark.Length]) : greeting;

    private static byte[] CorrectLength(byte[] greeting)
    {
        BinaryPrimitives.WriteInt32LittleEndian(greeting, greeting.Length - sizeof(int));
        return greeting;
    }
}
