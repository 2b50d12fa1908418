using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>The values that have no parts, and a text for each that loses nothing.</summary>
internal static class Scalars
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly Dictionary<Type, Func<string, object>> Parsers = new(
    [
        Parser<string>(), Parser<char>(), Parser<bool>(), Parser<Guid>(),
        Parser<sbyte>(), Parser<short>(), Parser<int>(), Parser<long>(), Parser<Int128>(), Parser<nint>(), Parser<BigInteger>(),
        Parser<byte>(), Parser<ushort>(), Parser<uint>(), Parser<ulong>(), Parser<UInt128>(), Parser<nuint>(),
        Parser<Half>(), Parser<float>(), Parser<double>(), Parser<decimal>(),
        Parser<BFloat16>(), Parser<Decimal32>(), Parser<Decimal64>(), Parser<Decimal128>(),
        Parser<TimeSpan>(), Parser<DateOnly>(), Parser<TimeOnly>(), Parser<DateTimeOffset>(),
        new(typeof(DateTime), static text => DateTime.Parse(text, Invariant, DateTimeStyles.RoundtripKind)),
        new(typeof(byte[]), Convert.FromBase64String),
    ]);

    public static IEnumerable<Type> Types => Parsers.Keys;

    public static bool Includes(Type type) => type.IsEnum || Parsers.ContainsKey(type);

    public static string Format(object value) => value switch
    {
        byte[] bytes => Convert.ToBase64String(bytes),
        Enum named => named.ToString("D"),
        DateTime or DateTimeOffset or DateOnly or TimeOnly => ((IFormattable)value).ToString("O", Invariant),
        _ => Convert.ToString(value, Invariant)!,
    };

    public static object Parse(Type type, string text) => type.IsEnum ? Enum.Parse(type, text) : Parsers[type](text);

    public static bool AreSame(object one, object other) => one switch
    {
        byte[] bytes => other is byte[] copy && bytes.AsSpan().SequenceEqual(copy),
        DateTime time => other is DateTime copy && time == copy && time.Kind == copy.Kind,
        DateTimeOffset time => other is DateTimeOffset copy && time.EqualsExact(copy),
        _ => one.Equals(other),
    };

    /// <summary>The long or double as which JSON reads a number in a member of type object. Null if that would change its value.</summary>
    public static object? Widen(object value)
    {
        if (value is float or double or decimal)
        {
            var wide = double.Parse(Format(value), Invariant);
            var keepsDigits = value is not decimal exact
                || (decimal.TryParse(Format(wide), NumberStyles.Float, Invariant, out var again) && again == exact);
            return double.IsFinite(wide) && keepsDigits ? wide : null;
        }

        var isInteger = Type.GetTypeCode(value.GetType()) is >= TypeCode.SByte and <= TypeCode.UInt64;
        return isInteger && Convert.ToDecimal(value, Invariant) <= long.MaxValue ? Convert.ToInt64(value, Invariant) : null;
    }

    /// <summary>False if the text has half of a surrogate pair, which UTF-8 cannot represent.</summary>
    public static bool IsWellFormed(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var start)
        {
            if (Rune.DecodeFromUtf16(text[start..], out _, out var length) != OperationStatus.Done)
            {
                return false;
            }

            text = text[(start + length)..];
        }

        return true;
    }

    private static KeyValuePair<Type, Func<string, object>> Parser<T>()
        where T : IParsable<T> => new(typeof(T), static text => T.Parse(text, Invariant));
}
