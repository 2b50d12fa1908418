using System.Globalization;
using System.Text.RegularExpressions;

namespace MultiDc.Backup;

/// <summary>Names the backups of a folder. The order of the ids tells which backup is the newest. Pure.</summary>
internal static partial class BackupIds
{
    /// <summary>Returns an id that follows the existing ones, even within the same second or after a clock was corrected.</summary>
    public static string Next(IReadOnlyList<string> oldestFirst, DateTimeOffset moment)
    {
        var time = moment.ToString("yyyy-MM-dd'T'HH-mm-ss", CultureInfo.InvariantCulture);
        var last = oldestFirst.Select(static id => Pattern().Match(id)).LastOrDefault(static match => match.Success);
        if (last is null || string.CompareOrdinal(time, last.Groups["time"].Value) > 0)
        {
            return $"{time}Z";
        }

        var number = last.Groups["number"].Success ? int.Parse(last.Groups["number"].Value, CultureInfo.InvariantCulture) : 1;
        return $"{last.Groups["time"].Value}Z-{number + 1}";
    }

    public static bool IsId(string name) => Pattern().IsMatch(name);

    [GeneratedRegex("^(?<time>[0-9-]{10}T[0-9.-]+)Z(-(?<number>[0-9]{1,9}))?$")]
    private static partial Regex Pattern();
}
