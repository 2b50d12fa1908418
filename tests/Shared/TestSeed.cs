using System.Globalization;

namespace MultiDc.Seeding;

/// <summary>The number from which all random tests of a run derive their cases.</summary>
internal static class TestSeed
{
    private const ulong Fixed = 1_000_000;

    /// <summary>The value of MULTIDC_FIRST_SEED, which CI derives from the commit hash. Without it, the seed is always the same.</summary>
    public static ulong First { get; } = Environment.GetEnvironmentVariable("MULTIDC_FIRST_SEED") is { Length: > 0 } given
        ? ulong.Parse(given, CultureInfo.InvariantCulture)
        : Fixed;
}
