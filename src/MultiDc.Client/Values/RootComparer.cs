namespace MultiDc.Client.Values;

/// <summary>
/// Stores the comparer of a value that is itself a set or dictionary. Its JSON has no room for another property, and earlier releases
/// reject comments, so the number of trailing spaces names the comparer. Every JSON parser skips them.
/// </summary>
internal static class RootComparer
{
    private const byte Space = (byte)' ';

    // More than anybody leaves behind by accident.
    private const int LeastSpaces = 17;

    // The order is part of the format.
    private static readonly StringComparer[] Known =
    [
        StringComparer.Ordinal, StringComparer.OrdinalIgnoreCase,
        StringComparer.InvariantCulture, StringComparer.InvariantCultureIgnoreCase,
    ];

    public static byte[] Append(byte[] json, object? value)
    {
        var index = Array.IndexOf(Known, CollectionComparers.Of(value) as StringComparer);
        return index < 0 ? json : [.. json, .. Enumerable.Repeat(Space, LeastSpaces + index)];
    }

    public static T? Restore<T>(ReadOnlySpan<byte> json, T? value)
    {
        var index = json.Length - json.TrimEnd(Space).Length - LeastSpaces;
        if (index >= 0 && index < Known.Length && value is not null && CollectionComparers.CopyWith(value, Known[index]) is T copy)
        {
            return copy;
        }

        return value;
    }
}
