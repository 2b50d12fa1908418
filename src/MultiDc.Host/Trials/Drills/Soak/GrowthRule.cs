namespace MultiDc.Trials.Drills.Soak;

/// <summary>The verdict on one measure of a process or disk.</summary>
/// <param name="Of">The process or disk.</param>
/// <param name="Measure">The measure.</param>
/// <param name="Floors">The floor of each part of its time.</param>
/// <param name="PerHour">The change from the first floor to the last, for an hour.</param>
/// <param name="Grows">True if it keeps growing.</param>
internal sealed record Trend(string Of, Measure Measure, double[] Floors, double PerHour, bool Grows)
{
    public override string ToString() =>
        $"{Of}, {Sample.Describe(Measure)}: {string.Join(", ", Floors.Select(Svg.Number))} ({PerHour:+0.#;-0.#;0} an hour)";
}

/// <summary>
/// Decides whether a resource keeps growing. Pure. It compares floors: garbage, write-ahead logs and backlogs come and go above the floor,
/// but a leak lifts it. A budget lifts it too, but only until it is full.
/// </summary>
internal static class GrowthRule
{
    /// <summary>Each part is then as long as the slowest saw tooth: the soak fills the write-ahead log in nine minutes.</summary>
    public const int LeastMinutes = 60;

    private const int WarmUpSeconds = 15 * 60;
    private const int Parts = 5;
    private const int LeastSamplesOfPart = 5;

    private static readonly Dictionary<Measure, double> Tolerances = new()
    {
        [Measure.MemoryMiB] = 48, [Measure.LiveHeapMiB] = 4, [Measure.DiskMiB] = 64, [Measure.Handles] = 12, [Measure.Threads] = 8,
    };

    /// <summary>Judges each disk, and each process from its start to its end. Leaves out what was sampled too briefly.</summary>
    /// <param name="samples">The samples, in the order of their times.</param>
    public static IReadOnlyList<Trend> Judge(IEnumerable<Sample> samples) =>
    [
        .. samples.Where(static sample => Tolerances.ContainsKey(sample.Measure))
            .GroupBy(static sample => (sample.Of, sample.ProcessId, sample.Measure))
            .Select(static series => JudgeSeries([.. series]))
            .OfType<Trend>(),
    ];

    private static Trend? JudgeSeries(Sample[] series)
    {
        var (first, last) = (series[0], series[^1]);
        if (last.Seconds - first.Seconds < LeastMinutes * 60)
        {
            return null;
        }

        var from = first.Seconds + WarmUpSeconds;
        var partSeconds = (last.Seconds - from) / Parts;
        double[] floors =
        [
            .. series.Where(sample => sample.Seconds >= from)
                .GroupBy(sample => Math.Min(Parts - 1, (int)((sample.Seconds - from) / partSeconds)), static sample => sample.Value)
                .Where(static part => part.Count() >= LeastSamplesOfPart)
                .Select(static part => part.Order().ElementAt(part.Count() / 10)),
        ];
        if (floors.Length < Parts)
        {
            return null;
        }

        var perHour = (floors[^1] - floors[0]) * 3600 / (partSeconds * (Parts - 1));
        return new(first.Of, first.Measure, floors, perHour, Grows(floors, Tolerances[first.Measure]));
    }

    private static bool Grows(double[] floors, double tolerance)
    {
        double[] rises = [.. floors.Zip(floors.Skip(1), static (before, after) => after - before)];
        var levelsOff = rises[^2..].Sum() < 0.6 * rises[..2].Sum();

        // Full collections can be nearly a part apart, so one part alone may not rise.
        var isSteady = rises.Sum() > tolerance && rises.Count(rise => rise <= tolerance / 8) <= 1;

        // A fault may begin a leak late in the run.
        var isSteepAtEnd = rises[^2..].Min() > 2 * tolerance;
        return (isSteady && !levelsOff) || isSteepAtEnd;
    }
}
