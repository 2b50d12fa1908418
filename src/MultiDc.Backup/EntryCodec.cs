using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;

namespace MultiDc.Backup;

/// <summary>
/// An entry in bytes. All numbers are little-endian: the CRC-32 of everything behind it (4 bytes), the length of the key (2), the length of
/// the value (4; all bits set: the key was deleted), the revision (8), the lease (8), the key, the value.
/// </summary>
internal static class EntryCodec
{
    public const int HeaderBytes = 26;

    /// <summary>The greatest size of an entry.</summary>
    public const int MaxBytes = HeaderBytes + KeyLimits.MaxKeyBytes + KeyLimits.MaxValueBytes;

    private const uint Deleted = uint.MaxValue;

    public static int LengthOf(in BackupEntry entry) => HeaderBytes + entry.Key.Length + (entry.Value?.Length ?? 0);

    public static void Write(IBufferWriter<byte> output, in BackupEntry entry)
    {
        var length = LengthOf(entry);
        var bytes = output.GetSpan(length)[..length];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[4..], (ushort)entry.Key.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[6..], entry.Value is { } value ? (uint)value.Length : Deleted);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[10..], entry.Revision);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[18..], entry.Lease);
        entry.Key.Span.CopyTo(bytes[HeaderBytes..]);
        entry.Value.GetValueOrDefault().Span.CopyTo(bytes[(HeaderBytes + entry.Key.Length)..]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Crc32.HashToUInt32(bytes[4..]));
        output.Advance(length);
    }

    /// <summary>Reads the entry at the beginning of the bytes. It shares their memory.</summary>
    /// <param name="bytes">The bytes.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="length">The length of the entry. If it is damaged: how many bytes may be.</param>
    /// <returns>False if the entry is damaged or incomplete.</returns>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, out BackupEntry entry, out int length)
    {
        entry = default;
        length = bytes.Length;
        if (LengthFrom(bytes.Span) is not { } whole || bytes.Length < whole)
        {
            return false;
        }

        var header = bytes.Span;
        length = whole;
        if (BinaryPrimitives.ReadUInt32LittleEndian(header) != Crc32.HashToUInt32(header[4..whole]))
        {
            return false;
        }

        var valueAt = HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(header[4..]);
        entry = new(
            bytes[HeaderBytes..valueAt],
            BinaryPrimitives.ReadUInt32LittleEndian(header[6..]) == Deleted ? default(ReadOnlyMemory<byte>?) : bytes[valueAt..whole],
            BinaryPrimitives.ReadUInt64LittleEndian(header[10..]),
            BinaryPrimitives.ReadUInt64LittleEndian(header[18..]));
        return true;
    }

    /// <summary>Reads the next entry of a file. Null if that is damaged or incomplete.</summary>
    public static BackupEntry? Read(Stream file)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (LengthFrom(header[..file.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false)]) is not { } length)
        {
            return null;
        }

        var bytes = new byte[length];
        header.CopyTo(bytes);
        var rest = file.ReadAtLeast(bytes.AsSpan(HeaderBytes), length - HeaderBytes, throwOnEndOfStream: false);
        return TryRead(bytes.AsMemory(0, HeaderBytes + rest), out var entry, out _) ? entry : null;
    }

    /// <summary>The length of the entry that begins with these bytes. Null if they do not begin one.</summary>
    public static int? LengthFrom(ReadOnlySpan<byte> header)
    {
        if (header.Length < HeaderBytes)
        {
            return null;
        }

        var keyLength = BinaryPrimitives.ReadUInt16LittleEndian(header[4..]);
        var valueLength = BinaryPrimitives.ReadUInt32LittleEndian(header[6..]);
        return keyLength > KeyLimits.MaxKeyBytes ? null
            : valueLength == Deleted ? HeaderBytes + keyLength
            : valueLength <= KeyLimits.MaxValueBytes ? HeaderBytes + keyLength + (int)valueLength
            : null;
    }
}
