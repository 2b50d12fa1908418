using System.Globalization;
using System.Text.RegularExpressions;

namespace MultiDc;

/// <summary>Lengths of time with units, such as <c>500ms</c>, <c>20m</c> or <c>1h30m</c>. Pure.</summary>
internal static partial class Duration
{
    // With so few digits, no sum overflows.
    private const string Number = @"[0-9]{1,12}(\.[0-9]{1,9})?";

    private static readonly (string Name, long Milliseconds)[] Units =
        [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

    /// <summary>The length as a multiple of a unit. Null if the text is no duration. A number without a unit is none.</summary>
    public static decimal? Parse(string text, TimeSpan unit) => text.Length > 0 && Form().Match(text) is { Success: true } match
        ? Units.Where(one => match.Groups[one.Name].Success)
            .Sum(one => decimal.Parse(match.Groups[one.Name].Value, CultureInfo.InvariantCulture) * one.Milliseconds)
            / (decimal)unit.TotalMilliseconds
        : null;

    /// <summary>True for a text such as <c>1M</c>. Next to another unit, as in <c>1H30M</c>, the M can only mean minutes.</summary>
    public static bool MayMeanMonths(string text) => text.Where(char.IsLetter).SequenceEqual("M");

    [GeneratedRegex(
        $@"\A((?<d>{Number})d)?((?<h>{Number})h)?((?<m>{Number})m)?((?<s>{Number})s)?((?<ms>{Number})ms)?\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Form();
}
