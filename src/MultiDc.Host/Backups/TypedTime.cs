using System.Globalization;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Backups;

/// <summary>Reads a moment in the past as people type it. It never guesses between two meanings. Pure.</summary>
internal static partial class TypedTime
{
    public const string Examples = "'10 minutes ago', '14:05 UTC', 'yesterday 9:30pm Europe/Berlin' or 2026-12-30T14:05:00+01:00";

    private const string UnknownZone = "has a zone that is unknown or ambiguous. Write UTC, local, an offset like +01:00, or Europe/Berlin";

    private static readonly string[] Days = ["yyyy-M-d", "yyyy/M/d", "d.M.yyyy", "d MMM yyyy", "d MMMM yyyy", "MMM d yyyy", "MMMM d yyyy"];

    // Parsing checks that the weekday fits the date.
    private static readonly string[] DaysWithWeekday = [.. Days.SelectMany(static day => new[] { day, $"ddd {day}", $"dddd {day}" })];
    private static readonly string[] Clocks = ["H:mm", "H:mm:ss.FFFFFFF", "htt", "h:mmtt", "h:mm:sstt"];
    private static readonly string[] Numbers = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"];

    /// <exception cref="CommandException">It is no moment, may mean several, or is in the future.</exception>
    public static DateTimeOffset Parse(string text, DateTimeOffset now, TimeZoneInfo local)
    {
        var typed = Spaces().Replace(text, " ").Trim();
        if (Duration.MayMeanMonths(typed.Replace("ago", "", StringComparison.OrdinalIgnoreCase)))
        {
            throw Wrong(typed, "can mean months or minutes. Write it like '30 days ago' or '30 minutes ago'");
        }

        var moment = ParseAge(typed.ToLowerInvariant()) is { } age ? now - age : ParseUnixTime(typed) ?? ParseMoment(typed, now, local);

        // The writer's clock may be a little ahead.
        return moment <= now.AddMinutes(1) ? moment.ToUniversalTime()
            : throw Wrong(typed, $"is in the future: it is {now.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC now. Check the day and the zone");
    }

    private static TimeSpan? ParseAge(string text)
    {
        var compact = Word().Replace(Half().Replace(text.TrimStart('-'), "0.5 "), static word => word.Value switch
        {
            "ago" or "and" => "",
            "a" or "an" => "1",
            "sec" or "secs" or "second" or "seconds" or "min" or "mins" or "minute" or "minutes" or "hr" or "hrs" or "hour" or "hours"
                or "day" or "days" or "week" or "weeks" => word.Value[..1],
            var other => Array.IndexOf(Numbers, other) is >= 0 and var at ? $"{at + 1}" : other,
        });
        compact = Weeks().Replace(SpaceAtUnit().Replace(compact, ""), WeeksAsDays);
        return text == "now" ? TimeSpan.Zero
            : Duration.Parse(compact, TimeSpan.FromSeconds(1)) is < 3_000_000_000 and var seconds
                ? TimeSpan.FromSeconds((double)seconds) : null;
    }

    private static string WeeksAsDays(Match match)
    {
        var weeks = decimal.Parse(match.Groups["weeks"].Value, CultureInfo.InvariantCulture);
        var days = decimal.Parse("0" + match.Groups["days"].Value, CultureInfo.InvariantCulture);
        return string.Create(CultureInfo.InvariantCulture, $"{(7 * weeks) + days}d");
    }

    private static DateTimeOffset? ParseUnixTime(string text)
    {
        if (UnixTime().Match(text) is not { Success: true, Groups: var parts })
        {
            return null;
        }

        var seconds = decimal.Parse($"{parts["seconds"].Value}.{parts["fraction"].Value}0", CultureInfo.InvariantCulture);
        return DateTimeOffset.UnixEpoch.AddTicks((long)(seconds * TimeSpan.TicksPerSecond));
    }

    private static DateTimeOffset ParseMoment(string text, DateTimeOffset now, TimeZoneInfo local)
    {
        var parts = Moment().Match(PastedTime.Normalize(text)).Groups;
        var clock = parts["clock"].Value.Replace(" ", "", StringComparison.Ordinal);
        if (!TimeOnly.TryParseExact(clock, Clocks, CultureInfo.InvariantCulture, default, out var time))
        {
            throw Wrong(text, $"has no time of day. Write it like {Examples}");
        }

        var name = parts["zone"].Value;
        var abbreviated = PastedTime.OffsetsOf(name);
        var isLocal = name.ToLowerInvariant() is "" or "local" || abbreviated.Length > 0;
        var zone = (isLocal ? local : FindZone(name)) ?? throw Wrong(text, UnknownZone);
        var today = DateOnly.FromDateTime(TimeZoneInfo.ConvertTime(now, zone).DateTime);
        var wall = (parts["day"].Value.ToLowerInvariant() switch
        {
            "" or "today" => today,
            "yesterday" => today.AddDays(-1),
            var day =>
                DateOnly.TryParseExact(day, DaysWithWeekday, CultureInfo.InvariantCulture, default, out var date)
                && date.Year is > 1970 and < 9999
                ? date : throw Wrong(text, "has a day that is wrong or ambiguous. Write it like 2026-12-30"),
        }).ToDateTime(time);

        // Abbreviations such as CST name several zones, and people write EST in summer too. So only this machine's is accepted.
        if (abbreviated.Length > 0 && !abbreviated.Contains(local.GetUtcOffset(wall).TotalHours))
        {
            throw Wrong(text, UnknownZone);
        }

        return zone.IsInvalidTime(wall) || zone.IsAmbiguousTime(wall)
            ? throw Wrong(text, $"falls within a daylight saving time change in {zone.Id}. Give the zone as an offset, like +01:00")
            : name.Length == 0 && zone.GetUtcOffset(wall) != TimeSpan.Zero
                ? throw Wrong(text, $"needs a zone, because this machine is in {zone.Id} and backups are listed in UTC. Add UTC or local")
            : new(wall, zone.GetUtcOffset(wall));
    }

    private static TimeZoneInfo? FindZone(string name)
    {
        if (Offset().Match(name) is not { Success: true, Groups: var parts })
        {
            return name.Contains('/', StringComparison.Ordinal) && TimeZoneInfo.TryFindSystemTimeZoneById(name, out var zone) ? zone : null;
        }

        var offset = new TimeSpan(NumberOf("hours"), NumberOf("minutes"), 0) * (parts["sign"].Value == "-" ? -1 : 1);
        return offset.Duration().TotalHours <= 14 ? TimeZoneInfo.CreateCustomTimeZone(name, offset, name, name) : null;

        int NumberOf(string group) => int.Parse("0" + parts[group].Value, CultureInfo.InvariantCulture);
    }

    private static CommandException Wrong(string text, string why) => new(ExitCode.WrongUsage, $"--at: {Shown.Quoted(text)} {why}");

    [GeneratedRegex(@"(\s|,\s)+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"\A(a )?half (an? )?")]
    private static partial Regex Half();

    [GeneratedRegex(@"\A(?<weeks>[0-9]{1,6}(\.[0-9]{1,6})?)w((?<days>[0-9]{1,6})d)?", RegexOptions.ExplicitCapture)]
    private static partial Regex Weeks();

    // Seconds, milliseconds, microseconds or nanoseconds. Without the @, 2026123014 is more likely a date.
    [GeneratedRegex(
        @"\A(@|(?=1))(?<seconds>[0-9]{10})(\.(?<fraction>[0-9]{1,9})|(?<fraction>([0-9]{3}){0,3}))\z", RegexOptions.ExplicitCapture)]
    private static partial Regex UnixTime();

    [GeneratedRegex("[a-z]+")]
    private static partial Regex Word();

    [GeneratedRegex(" +(?=[a-z])|(?<=[a-z]) +")]
    private static partial Regex SpaceAtUnit();

    [GeneratedRegex(
        @"\A((?<day>.+?)( at | |T))??(?<clock>[0-9]{1,2}((:[0-9]{2}){0,2} ?[ap]m\b|:[0-9]{2}(:[0-9]{2}(\.[0-9]{1,7})?)?)) ?(?<zone>\S*)\z",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex Moment();

    [GeneratedRegex(
        @"\A(z|(utc|gmt)?((?<sign>[+-])(?<hours>[0-9]{1,2})(:?(?<minutes>[0-5][0-9]))?)?)\z",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex Offset();
}
