using System.Text.RegularExpressions;

namespace MultiDc.Host.Backups;

/// <summary>Rearranges the timestamps of common tools and logs into day, time and zone, as <see cref="TypedTime"/> reads them.</summary>
internal static partial class PastedTime
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture;

    public static string Normalize(string text)
    {
        text = text.Trim('[', ']', '"');
        text = Fraction().Replace(text, ".${ticks}");
        text = NameAfterOffset().Replace(text, "");
        text = AccessLogDay().Replace(text, "${day} ${month} ${year} ");
        text = YearAfterClock().Replace(text, "${day} ${year} ${clock}");
        return DayAfterClock().Replace(text, "${day} ${clock}");
    }

    /// <summary>The offsets in hours that the abbreviation of a time zone can stand for. Empty if it is unknown.</summary>
    public static double[] OffsetsOf(string abbreviation) => abbreviation.ToUpperInvariant() switch
    {
        "PST" => [-8, 8],
        "PDT" or "MST" => [-7],
        "MDT" => [-6],
        "CST" => [-6, 8],
        "CDT" or "EST" => [-5],
        "EDT" => [-4],
        "WET" => [0],
        "WEST" or "BST" or "CET" => [1],
        "CEST" or "EET" or "SAST" => [2],
        "EEST" or "MSK" or "IDT" => [3],
        "IST" => [1, 2, 5.5],
        "HKT" or "AWST" => [8],
        "JST" or "KST" => [9],
        "AEST" => [10],
        "AEDT" => [11],
        "NZST" => [12],
        "NZDT" => [13],
        _ => [],
    };

    // 14:05:07.517946433 or 14:05:07,517. Digits beyond a tick are cut off, so that the result is never later.
    [GeneratedRegex("(?<=:[0-9]{2}:[0-9]{2})[.,](?<ticks>[0-9]{1,7})[0-9]*", Options)]
    private static partial Regex Fraction();

    // +0100 CET, or GMT+0100 (Central European Standard Time)
    [GeneratedRegex(@"(?<=[+-][0-9]{4}) ([A-Z]{3,5}|\([A-Za-z ]+\))\z", RegexOptions.ExplicitCapture)]
    private static partial Regex NameAfterOffset();

    // 30/Dec/2026:14:05:07
    [GeneratedRegex(@"\A(?<day>[0-9]{2})/(?<month>[a-z]{3})/(?<year>[0-9]{4}):", Options)]
    private static partial Regex AccessLogDay();

    // Wed Dec 30 14:05:07 UTC 2026, or Wed Dec 30 14:05:07 2026 +0100
    [GeneratedRegex(@"\A(?<day>[^:]+) (?<clock>[0-9]{1,2}:.+) (?<year>[0-9]{4})\b", Options)]
    private static partial Regex YearAfterClock();

    // 23:55 yesterday
    [GeneratedRegex(@"\A(?<clock>[0-9].*) (?<day>yesterday|today)\b", Options)]
    private static partial Regex DayAfterClock();
}
