using System.Buffers;
using System.Buffers.Binary;

namespace MultiDc.AspNetCore.Caching;

/// <summary>
/// An entry of the cache as it is stored: a byte with the version, the three numbers of its <see cref="Caching.Expiry"/> (64 bits each,
/// little-endian), and the caller's bytes.
/// </summary>
internal readonly record struct CacheValue(Expiry Expiry, ReadOnlyMemory<byte> Payload)
{
    public const int MaxPayloadBytes = KeyLimits.MaxValueBytes - HeaderBytes;

    private const byte Version = 1;
    private const int HeaderBytes = 1 + (3 * sizeof(long));

    public static byte[] Encode(Expiry expiry, in ReadOnlySequence<byte> payload)
    {
        var bytes = new byte[HeaderBytes + payload.Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), expiry.EndTicks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), expiry.LatestEndTicks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), expiry.WindowTicks);
        payload.CopyTo(bytes.AsSpan(HeaderBytes));
        return bytes;
    }

    /// <summary>Null if the bytes have another format.</summary>
    public static CacheValue? Decode(ReadOnlyMemory<byte> stored)
    {
        var bytes = stored.Span;
        if (bytes.Length < HeaderBytes || bytes[0] != Version)
        {
            return null;
        }

        var expiry = new Expiry(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[17..]));
        return expiry is { EndTicks: >= 0, LatestEndTicks: >= 0, WindowTicks: >= 0 } ? new(expiry, stored[HeaderBytes..]) : null;
    }
}
