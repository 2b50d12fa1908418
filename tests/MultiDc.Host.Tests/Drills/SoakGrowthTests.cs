using System.Xml.Linq;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Drills.Soak;

namespace MultiDc.Host.Tests.Drills;

/// <summary>The soak's rule for growth, its samples and its plot.</summary>
public sealed class SoakGrowthTests
{
    private const int Seeds = 30;

    private static readonly MadeFault[] Faults = [new("dc2 is cut off", "dc2", [0], 90_000_000_000, 120_000_000_000)];

    // MiB by the minute. The second argument is between 0 and 1, and differs with the seed.
    private static readonly Dictionary<string, Func<double, double, double>> Harmless = new()
    {
        ["warm-up"] = static (minute, x) => 400 * (1 - Math.Exp(-minute / (1 + (30 * x)))),
        ["a budget that fills"] = static (minute, x) => 500 * Math.Min(1, minute / (5 + (50 * x))),
        ["saw teeth"] = static (minute, x) => 256 * (minute / (1 + (9 * x)) % 1),
        ["ever larger backlogs"] = static (minute, x) => (minute + (6 * x)) % 6 < 3 ? 10 * minute : 0,
        ["a backlog at the end"] = static (minute, x) => 100 * Math.Max(0, minute - 70 - (15 * x)),
        ["a new role"] = static (minute, x) => minute > 90 * x ? 300 : 0,
        ["ever rarer peaks that stay"] = static (minute, x) => 100 * x * Math.Log(1 + minute),
    };

    public static TheoryData<string> Shapes => [.. Harmless.Keys];

    [Theory]
    [MemberData(nameof(Shapes))]
    public void What_has_a_bound_is_no_growth(string shape) => AssertVerdicts(false, Harmless[shape]);

    [Fact]
    public void A_slow_leak_is_found_under_warm_up_saw_teeth_and_backlogs() => AssertVerdicts(true, static (minute, x) =>
        (1.2 * minute) + (30 * Math.Min(10, minute)) + (60 * (minute / (0.5 + x) % 1)) + (minute % 6 < 1 ? 200 : 0));

    [Fact]
    public void A_leak_is_found_though_one_floor_does_not_rise()
    {
        // Measured in a silo that leaked an object for each call.
        double[] floors = [333.5, 332.6, 346.8, 372, 384];
        Assert.True(Assert.Single(GrowthRule.Judge(Series(90, minute => floors[Math.Clamp((int)(minute / 15) - 1, 0, 4)]))).Grows);
    }

    [Fact]
    public void A_fast_leak_that_begins_late_is_found() =>
        AssertVerdicts(true, static (minute, x) => 10 * Math.Max(0, minute - 30 - (20 * x)));

    [Theory]
    [InlineData(nameof(Measure.Handles), 20)]
    [InlineData(nameof(Measure.Threads), 10)]
    [InlineData(nameof(Measure.LiveHeapMiB), 6)]
    [InlineData(nameof(Measure.DiskMiB), 80)]
    public void Each_resource_has_its_tolerance(string name, double perHour)
    {
        var measure = Enum.Parse<Measure>(name);
        Assert.True(Assert.Single(GrowthRule.Judge(Series(90, minute => 50 + (perHour * minute / 60), measure))).Grows);
        Assert.False(Assert.Single(GrowthRule.Judge(Series(90, minute => 50 + (perHour * minute / 120), measure))).Grows);
    }

    [Fact]
    public void A_leak_that_restarts_hide_is_found_in_the_spared_silo()
    {
        var restarted = Series(90, static minute => 300 + (minute % 6))
            .Select(static sample => sample with { Of = "dc2-a", ProcessId = 100 + (int)(sample.Seconds / 360) });
        var trend = Assert.Single(GrowthRule.Judge(restarted.Concat(Series(90, static minute => 300 + minute))));
        Assert.Equal(("dc1-a", true, 60), (trend.Of, trend.Grows, Math.Round(trend.PerHour)));
    }

    [Fact]
    public void Too_few_samples_get_no_verdict()
    {
        Assert.Equal((false, true), (Report(59, 0).IsKept, Report(60, 0).IsKept));
        Assert.Empty(GrowthRule.Judge(Series(90, static minute => minute).Where(static sample => sample.Seconds is < 1500 or > 4000)));
    }

    /// <summary>MULTIDC_SOAK_SAMPLES names the samples.csv of a soak. This test then judges that.</summary>
    [Fact]
    public void Saved_samples_show_no_growth()
    {
        using var folder = new TemporaryFolder();
        var lines = Series(90, static minute => 300 + (minute % 3)).Select(static sample => sample.ToLine()).Prepend(Sample.Header);
        var file = Environment.GetEnvironmentVariable("MULTIDC_SOAK_SAMPLES") ?? folder.File("samples.csv", string.Join('\n', lines));
        var trends = GrowthRule.Judge(Sample.Read(file));
        Assert.NotEmpty(trends);
        Assert.All(trends, static trend => Assert.False(trend.Grows, $"{trend}"));
    }

    [Fact]
    [Trait("Check", "true")]
    public void Samples_keep_their_format()
    {
        var file = Repository.PathOf("tests", "MultiDc.Host.Tests", "Drills", "Reports", "soak.samples.csv");
        Sample[] samples = [.. Enum.GetValues<Measure>().Select(static measure => new Sample(7.5, "dc1-a", 42, measure, 1234.25))];
        Assert.Equal(File.ReadLines(file), samples.Select(static sample => sample.ToLine()).Prepend(Sample.Header));
        Assert.Equal(samples, Sample.Read(file));
        Assert.Throws<FormatException>(static () => Sample.Parse("2,7.5,dc1-a,42,Threads,1"));
        Assert.All(Enumerable.Range(0, Seeds), static seed =>
        {
            var random = new Random(seed);
            var sample = new Sample(random.Next() / 10.0, "dc1-a", random.Next(), Measure.DiskMiB, random.Next() / 100.0);
            var line = sample.ToLine();
            Assert.Equal(sample, Sample.Parse(line));
            Assert.Throws<FormatException>(() => Sample.Parse(line[..random.Next(line.LastIndexOf(',') + 2)]));
        });
    }

    [Fact]
    public void The_plot_has_a_line_for_each_process_and_marks_faults_in_each_panel()
    {
        using var plot = new StringWriter();
        var restarted = Series(4, static _ => 300).Select(static sample => sample with { ProcessId = sample.Seconds < 100 ? 1 : 2 });
        SoakPlot.Write(plot, [.. restarted, .. Series(4, static _ => 0, Measure.P99Ms)], Faults);
        var shapes = XElement.Parse(plot.ToString()).Elements().ToArray();
        Assert.Equal(3, shapes.Count(static shape => shape.Name.LocalName == "polyline"));
        Assert.Equal(2, shapes.Count(static shape => (shape.Attribute("x")?.Value, shape.Attribute("width")?.Value) == ("412.5", "117.5")));
        Assert.DoesNotContain("NaN", plot.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_plot_shows_a_restart_on_top_of_its_clock_step()
    {
        using var plot = new StringWriter();
        MadeFault[] faults = [new("dc2-a is restarted", "dc2", [], 2, 3), new("the clock of dc2 is an hour ahead", "dc2", [], 1, 4)];
        SoakPlot.Write(plot, Series(4, static _ => 300), faults);
        var bands = XElement.Parse(plot.ToString()).Elements().Where(static shape => shape.Attribute("height")?.Value == "120");
        Assert.Equal("#dcfce7 #dbeafe", string.Join(' ', bands.Select(static band => band.Attribute("fill")?.Value)));
    }

    internal static SoakReport Report(int minutes, int leakMiBPerHour, params ClockStep[] clockSteps) =>
        new(new(), Series(minutes, minute => 300 + (leakMiBPerHour * minute / 60)), [])
        {
            Folder = "soak", Faults = Faults, Successes = [new("locks", 8000), new("transfers", 40_000)], Spared = ["dc1-a"],
            Restarted = ["dc2-a"], ClockSteps = clockSteps,
        };

    private static Sample[] Series(int minutes, Func<double, double> valueAt, Measure measure = Measure.MemoryMiB) =>
        [.. Enumerable.Range(0, (minutes * 12) + 1).Select(at => new Sample(at * 5, "dc1-a", 1, measure, valueAt(at / 12.0)))];

    private static void AssertVerdicts(bool grows, Func<double, double, double> shape)
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var x = random.NextDouble();
            var trend = Assert.Single(GrowthRule.Judge(Series(90, minute => 200 + shape(minute, x) + (20 * random.NextDouble()))));
            Assert.True(trend.Grows == grows, $"seed {seed}: {trend}");
        }
    }
}
