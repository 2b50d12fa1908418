using System.Globalization;

namespace MultiDc;

/// <summary>Numbers of bytes as people write them, such as <c>32MB</c> or <c>4Gi</c>. A kB has 1,000 bytes, and a KiB 1,024.</summary>
internal static class ByteCount
{
    private static readonly string[] Units = ["B", "kB", "MB", "GB", "TB"];
    private static readonly char[] UnitLetters = [.. "BbKkMmGgTtIi"];

    /// <summary>Reads a number with an optional unit.</summary>
    public static bool TryParse(string text, out long bytes)
    {
        const NumberStyles Styles = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent | NumberStyles.AllowTrailingWhite;
        bytes = 0;
        text = text.Trim();
        var digits = text.TrimEnd(UnitLetters);
        var unit = text[digits.Length..].ToUpperInvariant();
        var power = unit.Length == 0 ? 0 : "KMGT".IndexOf(unit[0], StringComparison.Ordinal) + 1;
        var isKnown = power == 0 ? unit is "" or "B" : unit[1..] is "" or "B" or "I" or "IB";

        // In Kubernetes, a lone "m" means thousandths.
        if (!isKnown || text.EndsWith('m') || !decimal.TryParse(digits, Styles, CultureInfo.InvariantCulture, out var count))
        {
            return false;
        }

        var all = count;
        for (var i = 0; i < power && all <= long.MaxValue; i++)
        {
            all *= unit.Contains('I', StringComparison.Ordinal) ? 1_024 : 1_000;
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
