using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Who writes a chain, and for how long. The letters are in its name.</summary>
internal enum ChainKind
{
    /// <summary>Silos add points until the next chain has one.</summary>
    Continuous = 'c',

    /// <summary>Silos end it at its first point.</summary>
    Scheduled = 's',

    /// <summary>A command ends it at its first point.</summary>
    Manual = 'm',
}

/// <summary>
/// Names a chain: one scan of a keyspace, and its changes since before that scan. Lists of names are enough to choose a point, and to
/// decide what may be deleted. Each object proves its name when it is read.
/// </summary>
/// <param name="Keyspace">The name of the keyspace.</param>
/// <param name="BegunAt">By the writer's clock.</param>
/// <param name="System">Differs for a system that was founded anew, or started from a copy of the disks.</param>
/// <param name="Origin">Differs for a keyspace that was created anew.</param>
/// <param name="Kind">Who writes it.</param>
/// <param name="Unique">Random digits.</param>
internal sealed record ChainName(string Keyspace, DateTimeOffset BegunAt, string System, string Origin, ChainKind Kind, string Unique)
{
    public const string Root = "chains/";

    private const string TimeFormat = "yyyyMMdd'T'HHmmssfff'Z'";

    public string Log => $"{this}/log/";

    public string Parts => $"{this}/parts/";

    public static string OriginOf(string clusterId, KeyspaceDescriptor keyspace) => HashOf($"{clusterId} {keyspace.Origin}");

    /// <summary>The digits that stand for a text in a name.</summary>
    public static string HashOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..12];

    /// <summary>Null if it is not the name of a chain.</summary>
    public static ChainName? Parse(string keyspace, string name) =>
        name.Split('-') is [var time, var system, var origin, [var kind, .. var unique]] && Enum.IsDefined((ChainKind)kind)
        && ParseTime(time) is { } begunAt ? new(keyspace, begunAt, system, origin, (ChainKind)kind, unique) : null;

    /// <summary>The next moment that a name can have.</summary>
    public static DateTimeOffset RoundUp(DateTimeOffset time) => DateTimeOffset.FromUnixTimeMilliseconds(time.ToUnixTimeMilliseconds() + 1);

    public static string FormatTime(DateTimeOffset time) => time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture);

    public static DateTimeOffset? ParseTime(string text) =>
        DateTimeOffset.TryParseExact(text, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time : null;

    public override string ToString() => $"{Root}{Keyspace}/{FormatTime(BegunAt)}-{System}-{Origin}-{(char)Kind}{Unique}";
}

/// <summary>Names a segment in its chain.</summary>
/// <param name="Number">From 0. If two silos write at once, each has a branch with the same numbers.</param>
/// <param name="At">When its point has ended, or else when it was cut. By the writer's clock.</param>
/// <param name="Unique">Random digits.</param>
/// <param name="HasPoint">True if it has a point.</param>
internal sealed record SegmentName(int Number, DateTimeOffset At, string Unique, bool HasPoint)
{
    /// <summary>In a list: when it was stored, by the clock of the service.</summary>
    public DateTimeOffset StoredAt { get; init; }

    /// <summary>Null if it is not the name of a segment.</summary>
    public static SegmentName? Parse(string name) =>
        name.Split('-') is [{ Length: 10 } digits, var time, var unique, ("point" or "changes") and var kind]
        && digits.All(char.IsAsciiDigit) && int.TryParse(digits, CultureInfo.InvariantCulture, out var number)
        && ChainName.ParseTime(time) is { } at
            ? new(number, at, unique, kind == "point") : null;

    public override string ToString() => $"{Number:d10}-{ChainName.FormatTime(At)}-{Unique}-{(HasPoint ? "point" : "changes")}";
}
