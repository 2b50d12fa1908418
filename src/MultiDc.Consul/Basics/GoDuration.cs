using System.Globalization;
using System.Text.RegularExpressions;

namespace MultiDc.Consul.Basics;

/// <summary>Durations as Go writes them, such as <c>1m30s</c> or <c>4.5ms</c>. None is negative.</summary>
internal static partial class GoDuration
{
    /// <summary>The duration, rounded up to 100 ns. Null if the text is none, or too long for Go.</summary>
    public static TimeSpan? Parse(string text)
    {
        if (text == "0")
        {
            return TimeSpan.Zero;
        }

        if (text.Length > 64 || Form().Match(text) is not { Success: true } match)
        {
            return null;
        }

        var nanoseconds = match.Groups["number"].Captures.Zip(match.Groups["unit"].Captures, static (number, unit) =>
            decimal.Parse(number.Value, CultureInfo.InvariantCulture) * NanosecondsOf(unit.Value)).Sum();
        return nanoseconds > long.MaxValue ? null : TimeSpan.FromTicks((long)decimal.Ceiling(nanoseconds / TimeSpan.NanosecondsPerTick));
    }

    public static string Format(TimeSpan duration) =>
        string.Create(CultureInfo.InvariantCulture, $"{(decimal)duration.Ticks / TimeSpan.TicksPerSecond:0.#######}s");

    private static decimal NanosecondsOf(string unit) => unit switch
    {
        "ns" => 1,
        "us" or "µs" or "μs" => 1e3m,
        "ms" => 1e6m,
        "s" => 1e9m,
        "m" => 60e9m,
        _ => 3600e9m,
    };

    // With at most 15 digits before the point, no sum overflows.
    [GeneratedRegex(@"^\+?((?<number>[0-9]{1,15}(\.[0-9]*)?|\.[0-9]+)(?<unit>ns|us|µs|μs|ms|s|m|h))+\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Form();
}
