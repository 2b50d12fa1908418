using System.Buffers.Binary;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>The row of the shard's clock, and the rows that bind keys to deadlines.</summary>
internal static partial class StateRows
{
    private const byte ClockPrefix = 0x42;
    private const int ClockBytes = 9;

    public static readonly ReadOnlyMemory<byte> ClockKey = new byte[] { ClockPrefix };

    /// <summary>The end of the rows that bind keys to deadlines.</summary>
    public static ReadOnlyMemory<byte> AfterDeadlines => ClockKey;

    /// <summary>The start of the rows that bind keys to this deadline or a later one.</summary>
    public static ReadOnlyMemory<byte> DeadlineRows(ulong milliseconds) => BoundKey(KeyExpiry.OfDeadline(milliseconds), default);

    public static ReadOnlyMemory<byte> EncodeClock(ulong milliseconds)
    {
        var row = new byte[ClockBytes];
        row[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(1), milliseconds);
        return row;
    }

    public static ulong DecodeClock(ReadOnlySpan<byte> row)
    {
        CheckVersion(row, ClockBytes);
        return BinaryPrimitives.ReadUInt64LittleEndian(row[1..]);
    }

    /// <summary>How many milliseconds each lease and deadline of a stopped replica had left at most.</summary>
    /// <param name="rows">Reads the rows from one key up to another.</param>
    public static Dictionary<ulong, ulong> ReadTimesLeft(Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?, IEnumerable<StateRow>> rows)
    {
        var left = rows(FirstLease, AfterLeases)
            .ToDictionary(static row => LeaseOfRow(row.Key.Span).Value, static row => DecodeLease(row.Value.Span).TtlMilliseconds);
        var clock = rows(ClockKey, new byte[] { ClockPrefix + 1 }).Select(static row => DecodeClock(row.Value.Span)).FirstOrDefault();
        foreach (var deadline in rows(DeadlineRows(clock), AfterDeadlines).Select(static row => BoundKeyOfRow(row.Key).Lease))
        {
            left[deadline.Value] = KeyExpiry.MillisecondsOf(deadline) - clock;
        }

        return left;
    }
}
