using System.Globalization;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Client.Transactions;

/// <summary>All that a transaction does to one key: it replaces or deletes it, adds to it, or both in this order. Pure.</summary>
/// <param name="Key">The key.</param>
/// <param name="Replacement">The last put or delete. Null: the stored value counts.</param>
/// <param name="Value">The value of that put. Null after a delete.</param>
/// <param name="Delta">The sum of what was added after it. Null if nothing was.</param>
internal sealed record PendingWrite(ReadOnlyMemory<byte> Key, WriteOperation? Replacement, byte[]? Value, long? Delta)
{
    public WriteOperation[] Steps => Delta is not { } delta ? [Replacement!]
        : Replacement is null ? [new AddOperation(Key, delta)]
        : [Replacement, new AddOperation(Key, delta)];

    /// <summary>A counter's number. As in a shard, each number has only one valid text.</summary>
    public static long NumberOf(ReadOnlyMemory<byte> key, byte[]? value) => value is null ? 0
        : long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && TextOf(number).AsSpan().SequenceEqual(value) ? number
        : throw new ValueFormatException(key, typeof(long), "it is not a 64-bit integer in decimal text", null);

    /// <summary>What the key holds afterwards, given what it holds before the additions. Null: it is absent.</summary>
    public byte[]? AddTo(byte[]? value) => Delta is { } delta ? TextOf(checked(NumberOf(Key, value) + delta)) : value;

    private static byte[] TextOf(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
