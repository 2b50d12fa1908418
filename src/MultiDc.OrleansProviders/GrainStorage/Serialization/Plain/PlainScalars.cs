using System.Globalization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Plain;

/// <summary>The scalars that ordinary JSON restores in a member of their own type.</summary>
internal static class PlainScalars
{
    private static readonly HashSet<Type> Types =
    [
        typeof(bool), typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(long), typeof(ulong),
        typeof(float), typeof(double), typeof(decimal), typeof(string), typeof(byte[]), typeof(Guid),
        typeof(TimeSpan), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly),
    ];

    // JSON cannot read an enum's number if it exceeds the range of long.
    public static bool Includes(Type type) =>
        Types.Contains(type) || (type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Int64);

    /// <summary>True if a dictionary or set may have such keys.</summary>
    public static bool IsKey(Type type) => type == typeof(string) || type == typeof(int) || type == typeof(long) || type == typeof(Guid);

    /// <summary>False if this value of an included type needs the check.</summary>
    public static bool Survives(object value) => value switch
    {
        string text => Scalars.IsWellFormed(text),
        double number => double.IsFinite(number),
        float number => float.IsFinite(number) && SurvivesAsDouble(number),

        // It is stored with an offset, and some local times have none or two.
        DateTime time => time.Kind != DateTimeKind.Local,
        _ => true,
    };

    /// <summary>False for a key that JSON could take for its own <c>$id</c>, <c>$type</c> or the like.</summary>
    public static bool SurvivesAsKey(object key) => key is not string text || (!text.StartsWith('$') && Scalars.IsWellFormed(text));

    // JSON reads the digits as a double, and so rounds twice.
    private static bool SurvivesAsDouble(float number) =>
        (float)double.Parse(number.ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture) == number;
}
