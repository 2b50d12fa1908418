using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace MultiDc.Server.StateMachine.Zstandard;

/// <summary>Reads the little-endian fields of a frame. A <see cref="FormatException"/> means that the frame is damaged.</summary>
internal static class FrameBytes
{
    public static void Require([DoesNotReturnIf(false)] bool condition, string rule)
    {
        if (!condition)
        {
            throw new FormatException($"a Zstandard frame breaks the rule that {rule}");
        }
    }

    public static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> rest, int length)
    {
        Require(length <= rest.Length, "fields are complete");
        var taken = rest[..length];
        rest = rest[length..];
        return taken;
    }

    /// <summary>Takes a number of up to four bytes.</summary>
    public static int TakeNumber(scoped ref ReadOnlySpan<byte> rest, int length) => BitsAt(Take(ref rest, length), 0, 8 * length);

    /// <summary>Up to 32 bits. Those beyond the end are zero.</summary>
    public static int BitsAt(ReadOnlySpan<byte> bytes, int position, int count)
    {
        var first = position / 8;
        var word = 0UL;
        if (first + sizeof(ulong) <= bytes.Length)
        {
            word = BinaryPrimitives.ReadUInt64LittleEndian(bytes[first..]);
        }
        else
        {
            for (var at = bytes.Length - 1; at >= first; at--)
            {
                word = (word << 8) | bytes[at];
            }
        }

        return unchecked((int)((word >> (position % 8)) & ((1UL << count) - 1)));
    }
}
