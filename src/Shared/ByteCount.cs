using System.Globalization;

#if MULTIDC_BACKUP
namespace MultiDc.Backup.Shared;
#else
namespace MultiDc.CommandLine;
#endif

/// <summary>Numbers of bytes as people write them, such as <c>32MB</c>. A kilobyte has 1,000 bytes.</summary>
internal static class ByteCount
{
    private static readonly string[] Units = ["B", "kB", "MB", "GB", "TB"];
    private static readonly char[] UnitLetters = [.. "BbKkMmGgTt"];

    /// <summary>Reads a number with an optional unit.</summary>
    public static bool TryParse(string text, out long bytes)
    {
        bytes = 0;
        var digits = text.TrimEnd(UnitLetters);
        var unit = text[digits.Length..];
        var power = unit.Length == 0 ? 0 : Array.FindIndex(Units, one => one.Equals(unit, StringComparison.OrdinalIgnoreCase));
        if (power < 0 || !decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var count))
        {
            return false;
        }

        var all = count;
        for (var i = 0; i < power && all <= long.MaxValue; i++)
        {
            all *= 1_000;
        }

        bytes = all <= long.MaxValue ? (long)all : 0;
        return all <= long.MaxValue;
    }

    /// <summary>Writes a number with two or three digits and a unit.</summary>
    public static string Describe(long bytes)
    {
        var (count, power) = ((double)bytes, 0);
        while (count >= 999.5 && power < Units.Length - 1)
        {
            count /= 1_000;
            power++;
        }

        return $"{count.ToString(power > 0 && count < 9.95 ? "0.0" : "0", CultureInfo.InvariantCulture)} {Units[power]}";
    }
}
