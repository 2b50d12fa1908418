using System.Globalization;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Backups;

/// <summary>Reads a moment in the past as people type it. It never guesses between two meanings. Pure.</summary>
internal static partial class TypedTime
{
    public const string Examples = "'10 minutes ago', '14:05 UTC', 'yesterday 9:30pm Europe/Berlin' or 2026-12-30T14:05:00+01:00";

    private static readonly string[] Days = ["yyyy-M-d", "yyyy/M/d", "d.M.yyyy", "d MMM yyyy", "d MMMM yyyy", "MMM d yyyy", "MMMM d yyyy"];
    private static readonly string[] Clocks = ["H:mm", "H:mm:ss.FFFFFFF", "htt", "h:mmtt", "h:mm:sstt"];
    private static readonly string[] Numbers = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"];

    /// <exception cref="CommandException">It is no moment, may mean several, or is in the future.</exception>
    public static DateTimeOffset Parse(string text, DateTimeOffset now, TimeZoneInfo local)
    {
        var typed = Spaces().Replace(text, " ").Trim();
        var moment = ParseAge(typed.ToLowerInvariant()) is { } age ? now - age : ParseMoment(typed, now, local);

        // The writer's clock may be a little ahead.
        return moment <= now.AddMinutes(1) ? moment.ToUniversalTime()
            : throw Wrong(typed, $"is in the future: it is {now.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC now. Check the day and the zone");
    }

    private static TimeSpan? ParseAge(string text)
    {
        var compact = Word().Replace(text.TrimStart('-'), static word => word.Value switch
        {
            "ago" or "and" => "",
            "a" or "an" => "1",
            "sec" or "secs" or "second" or "seconds" or "min" or "mins" or "minute" or "minutes" or "hr" or "hrs" or "hour" or "hours"
                or "day" or "days" => word.Value[..1],
            var other => Array.IndexOf(Numbers, other) is >= 0 and var at ? $"{at + 1}" : other,
        });
        return text == "now" ? TimeSpan.Zero
            : Duration.Parse(SpaceAtUnit().Replace(compact, ""), TimeSpan.FromSeconds(1)) is < 3_000_000_000 and var seconds
                ? TimeSpan.FromSeconds((double)seconds) : null;
    }

    private static DateTimeOffset ParseMoment(string text, DateTimeOffset now, TimeZoneInfo local)
    {
        var parts = Moment().Match(text).Groups;
        var clock = parts["clock"].Value.Replace(" ", "", StringComparison.Ordinal);
        if (!TimeOnly.TryParseExact(clock, Clocks, CultureInfo.InvariantCulture, default, out var time))
        {
            throw Wrong(text, $"has no time of day. Write it like {Examples}");
        }

        var name = parts["zone"].Value;
        var zone = (name.ToLowerInvariant() is "" or "local" ? local : FindZone(name))
            ?? throw Wrong(text, "has a zone that is unknown or ambiguous. Write UTC, local, an offset like +01:00, or Europe/Berlin");
        var today = DateOnly.FromDateTime(TimeZoneInfo.ConvertTime(now, zone).DateTime);
        var wall = (parts["day"].Value.ToLowerInvariant() switch
        {
            "" or "today" => today,
            "yesterday" => today.AddDays(-1),
            var day =>
                DateOnly.TryParseExact(day, Days, CultureInfo.InvariantCulture, default, out var date) && date.Year is > 1970 and < 9999
                ? date : throw Wrong(text, "has a day that is wrong or ambiguous. Write it like 2026-12-30"),
        }).ToDateTime(time);
        return zone.IsInvalidTime(wall) || zone.IsAmbiguousTime(wall)
            ? throw Wrong(text, $"falls within a daylight saving time change in {zone.Id}. Give the zone as an offset, like +01:00")
            : name.Length == 0 && zone.GetUtcOffset(wall) != TimeSpan.Zero
                ? throw Wrong(text, $"needs a zone, because this machine is in {zone.Id} and backups are listed in UTC. Add UTC or local")
            : new(wall, zone.GetUtcOffset(wall));
    }

    // Abbreviations such as CST name several zones, and people write EST in summer too.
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
