namespace MultiDc;

/// <summary>A number with its noun.</summary>
internal static class Counted
{
    /// <summary>Such as <c>1 row</c> and <c>2 rows</c>.</summary>
    /// <param name="count">How many.</param>
    /// <param name="one">What one of them is called; several have an <c>s</c>.</param>
    public static string Of(long count, string one) => count == 1 ? $"1 {one}" : $"{count} {one}s";
}
