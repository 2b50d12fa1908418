using System.Globalization;

namespace MultiDc.CommandLine.Loading;

/// <summary>The column in which an export says when a key expires. Its name is one that no other table has by chance.</summary>
internal static class ExpiryColumn
{
    public const string Name = "multidc.expires";

    /// <summary>Stands for the time of a key that lives as long as a process renews its lease.</summary>
    public const string OfLease = "lease";

    private static readonly string[] Forms = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz"];

    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Gives a row the time that its column has. An empty column means that the key never expires.</summary>
    public static RowLine Apply(RowLine line, string text)
    {
        if (line is not Row row || text.Length == 0)
        {
            return line;
        }

        if (text == OfLease)
        {
            return row with { HasLease = true };
        }

        return DateTimeOffset.TryParseExact(text, Forms, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? row with { Expires = time }
            : new RowProblem(row.LineNumber, $"{Name} is {Shown.Quoted(text)}; it must be empty, or a time such as 2027-01-31T12:00:00Z");
    }
}
