using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>An indexed value, as bytes that sort like the value. This is a stored format.</summary>
internal sealed class IndexValue
{
    /// <summary>A key has room for this many bytes of a value.</summary>
    public const int OrderedBytes = 100;

    private const int HashBytes = 8;
    private const int DecimalScale = 28;
    private const int DecimalBytes = 24;

    private static readonly Type[] Types =
    [
        typeof(string), typeof(bool), typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly),
        typeof(TimeOnly), typeof(TimeSpan), typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint),
        typeof(long), typeof(ulong),
    ];

    private readonly byte[] bytes;

    private IndexValue(byte[] bytes) => this.bytes = bytes;

    /// <summary>The value in a key. It is hexadecimal, so it has no brace or slash. A long string ends with <c>g</c> and a hash.</summary>
    public string Text => IsLong ? $"{OrderedText}g{Convert.ToHexStringLower(SHA256.HashData(bytes), 0, HashBytes)}" : OrderedText;

    /// <summary>The part of <see cref="Text"/> that sorts like the value.</summary>
    public string OrderedText => Convert.ToHexStringLower(bytes, 0, Math.Min(bytes.Length, OrderedBytes));

    public bool IsLong => bytes.Length > OrderedBytes;

    public static bool Supports(Type type)
    {
        var plain = Nullable.GetUnderlyingType(type) ?? type;
        return plain.IsEnum || Types.Contains(plain);
    }

    /// <summary>Null is not indexed.</summary>
    public static IndexValue? Of(object? value) => value is null ? null : new(Encode(value));

    public static bool AreEqual(IndexValue? one, IndexValue? other) => one is null ? other is null : other?.CompareTo(one) == 0;

    public int CompareTo(IndexValue other) => bytes.AsSpan().SequenceCompareTo(other.bytes);

    // Each type compares as its own operators do, so the kind of a DateTime is ignored.
    private static byte[] Encode(object value) => value switch
    {
        string text => EncodeText(text),
        bool flag => [flag ? (byte)1 : (byte)0],
        decimal number => EncodeDecimal(number),
        Guid id => id.ToByteArray(bigEndian: true),
        DateTime time => EncodeInteger(time.Ticks),
        DateTimeOffset time => EncodeInteger(time.UtcTicks),
        DateOnly date => EncodeInteger(date.DayNumber),
        TimeOnly time => EncodeInteger(time.Ticks),
        TimeSpan span => EncodeInteger(span.Ticks),
        IConvertible number when number.GetTypeCode() == TypeCode.UInt64 => EncodeInteger(number.ToUInt64(CultureInfo.InvariantCulture)),
        _ => EncodeInteger(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
    };

    // All sizes have the same form, so that a property can be widened.
    private static byte[] EncodeInteger(Int128 number)
    {
        var encoded = new byte[1 + sizeof(ulong)];
        encoded[0] = number < 0 ? (byte)0 : (byte)1;
        BinaryPrimitives.WriteUInt64BigEndian(encoded.AsSpan(1), unchecked((ulong)number));
        return encoded;
    }

    // A fixed point makes 1.0 equal to 1.00, and the offset makes negative numbers sort first.
    private static byte[] EncodeDecimal(decimal number)
    {
        var bits = decimal.GetBits(number);
        BigInteger digits = new UInt128((uint)bits[2], ((ulong)(uint)bits[1] << 32) | (uint)bits[0]);
        var scaled = digits * BigInteger.Pow(10, DecimalScale - number.Scale);
        var offset = BigInteger.One << ((8 * DecimalBytes) - 1);
        return (number < 0 ? offset - scaled : offset + scaled).ToByteArray(isUnsigned: true, isBigEndian: true);
    }

    // The usual encoder would replace half of a surrogate pair with U+FFFD, and so make different strings equal.
    private static byte[] EncodeText(string text)
    {
        var encoded = new byte[Encoding.UTF8.GetByteCount(text)];
        var rest = text.AsSpan();
        var free = encoded.AsSpan();
        while (true)
        {
            System.Text.Unicode.Utf8.FromUtf16(rest, free, out var read, out var written, replaceInvalidSequences: false);
            if (read == rest.Length)
            {
                return encoded;
            }

            var half = rest[read];
            free[written] = (byte)(0xE0 | (half >> 12));
            free[written + 1] = (byte)(0x80 | ((half >> 6) & 0x3F));
            free[written + 2] = (byte)(0x80 | (half & 0x3F));
            rest = rest[(read + 1)..];
            free = free[(written + 3)..];
        }
    }
}
