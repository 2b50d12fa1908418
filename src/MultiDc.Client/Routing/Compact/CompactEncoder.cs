using System.Buffers;
using System.Buffers.Binary;

namespace MultiDc.Routing.Compact;

/// <summary>
/// Writes the records of one direction. Pure. It replaces public bytes with references to earlier ones, as LZ77 does. A library's stream
/// would need several times the memory for each connection, and a header for each of the short pieces between private bytes.
/// </summary>
internal sealed class CompactEncoder(IBufferWriter<byte> output)
{
    private const int HashBits = 12;
    private const int HashedBytes = sizeof(ulong);

    // A shorter copy would save nothing, because it also interrupts a literal.
    private const int MinNextCopyBytes = 3;

    private readonly History history = new();
    private readonly CopyCredit credit = new();

    // The low bits of the latest position with each hash. They are only hints, because the bytes are compared.
    private readonly ushort[] positions = new ushort[1 << HashBits];
    private byte[] credential = [];
    private int lastDistance;

    /// <summary>Writes bytes that contain neither a secret nor an application's data.</summary>
    public void WritePublic(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var piece = bytes[..Math.Min(bytes.Length, RecordLimits.MaxPublicBytes)];
            piece.CopyTo(history.Extend(piece.Length));
            WriteEndOfHistory(piece.Length);
            bytes = bytes[piece.Length..];
        }
    }

    /// <summary>Writes bytes whose content must have no effect on the length of any record.</summary>
    public void WritePrivate(ReadOnlySequence<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var piece = bytes.Slice(0, Math.Min(bytes.Length, RecordLimits.MaxPrivateBytes));
            WriteHead(RecordKind.Private, (int)piece.Length);
            foreach (var segment in piece)
            {
                output.Write(segment.Span);
            }

            bytes = bytes.Slice(piece.End);
        }
    }

    /// <summary>Writes the sender's own credential. The length of its record shows only whether it is the same as last time.</summary>
    public void WriteCredential(ReadOnlySpan<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfZero(bytes.Length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, RecordLimits.MaxCredentialBytes);
        if (bytes.SequenceEqual(credential))
        {
            WriteHead(RecordKind.SameCredential, bytes.Length);
            return;
        }

        credential = bytes.ToArray();
        WriteHead(RecordKind.Credential, bytes.Length);
        output.Write(bytes);
    }

    private static int HashOf(ReadOnlySpan<byte> bytes) =>
        (int)((BinaryPrimitives.ReadUInt64LittleEndian(bytes) * 0x9E3779B97F4A7C15) >> (64 - HashBits));

    private static int LengthOfCopy(ReadOnlySpan<byte> all, int at, int distance) =>
        distance > Math.Min(at, RecordLimits.MaxDistance) ? 0 : all[at..].CommonPrefixLength(all.Slice(at - distance, distance));

    private void WriteEndOfHistory(int length)
    {
        var all = history.Bytes;
        var origin = history.Position - all.Length;
        var at = all.Length - length;
        var literalAt = at;
        while (at < all.Length)
        {
            var (distance, copied) = FindCopy(all, origin, at);
            if (copied > 0)
            {
                WriteLiteral(all[literalAt..at]);
                copied = Math.Min(copied, credit.MaxCopy);
                WriteCopy(distance, copied);
                literalAt = at + copied;
            }

            var next = at + Math.Max(1, copied);
            for (; at < next && at <= all.Length - HashedBytes; at++)
            {
                positions[HashOf(all[at..])] = (ushort)(origin + at);
            }

            at = next;
        }

        WriteLiteral(all[literalAt..]);
    }

    // A periodic message differs from its predecessor in a few numbers, so the last distance usually still fits.
    private Match FindCopy(ReadOnlySpan<byte> all, int origin, int at)
    {
        var next = LengthOfCopy(all, at, lastDistance);
        if (at <= all.Length - HashedBytes)
        {
            var distance = (ushort)(origin + at - positions[HashOf(all[at..])]);
            var length = LengthOfCopy(all, at, distance);
            if (length >= HashedBytes && length > next + sizeof(ushort))
            {
                return new(distance, length);
            }
        }

        return next >= MinNextCopyBytes ? new(lastDistance, next) : default;
    }

    private void WriteLiteral(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty)
        {
            credit.CountLiteral(bytes.Length);
            WriteHead(RecordKind.Literal, bytes.Length);
            output.Write(bytes);
        }
    }

    private void WriteCopy(int distance, int length)
    {
        credit.CountCopy(length);
        if (distance == lastDistance)
        {
            WriteHead(RecordKind.NextCopy, length);
            return;
        }

        lastDistance = distance;
        WriteHead(RecordKind.Copy, length);
        WriteNumber(distance);
    }

    private void WriteHead(RecordKind kind, int length) => WriteNumber((length << RecordLimits.KindBits) | (int)kind);

    private void WriteNumber(int number)
    {
        var room = output.GetSpan(RecordLimits.MaxNumberBytes);
        var count = 0;
        for (; number >= 0x80; number >>= 7)
        {
            room[count++] = (byte)(number | 0x80);
        }

        room[count] = (byte)number;
        output.Advance(count + 1);
    }

    private readonly record struct Match(int Distance, int Length);
}
