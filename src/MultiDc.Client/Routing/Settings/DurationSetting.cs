using System.Globalization;

namespace MultiDc.Routing.Settings;

/// <summary>Lets settings take a <see cref="Duration"/>, as commands do, in addition to the forms of .NET.</summary>
internal static class DurationSetting
{
    /// <summary>Returns the duration in a form that the binder reads.</summary>
    /// <exception cref="InvalidOperationException">The text is not a duration, or has no unit.</exception>
    public static string Normalize(string path, string text)
    {
        if (ReadImpliedDays(text) is { } days)
        {
            throw new InvalidOperationException(
                $"{path} '{text}' is ambiguous, because .NET would read it as {Counted.Of(days, "day")}. Write it with a unit, such as "
                + "30s, 12h or 7d");
        }

        if (TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out _))
        {
            return text;
        }

        var ticks = Duration.Parse(text.Trim(), TimeSpan.FromMilliseconds(1)) * TimeSpan.TicksPerMillisecond;
        if (ticks is not <= long.MaxValue)
        {
            throw new InvalidOperationException($"{path} '{text}' is not a duration, such as 500ms, 30s, 1h30m, 7d or 00:00:30");
        }

        return TimeSpan.FromTicks((long)ticks.Value).ToString("c", CultureInfo.InvariantCulture);
    }

    // The days in a text that does not look as if it had any. .NET reads 5 as five days, and 24:00:00 as 24 days.
    private static int? ReadImpliedDays(string text)
    {
        var parts = text.Split(':');
        var hasExplicitDays = parts.Length == 4 || parts[0].Contains('.', StringComparison.Ordinal);
        return !hasExplicitDays && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var read) && read.Days != 0 ? read.Days : null;
    }
}
