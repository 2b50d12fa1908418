using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>The options of <c>multidc drill soak</c>.</summary>
/// <param name="Length">How long the load runs.</param>
/// <param name="FaultLength">The length of each cut and kill.</param>
/// <param name="Rate">The recorded operations that all clients together start in a second.</param>
/// <param name="Seed">The seed of all random choices.</param>
/// <param name="Folder">The folder for the samples, the plot and the evidence.</param>
internal sealed record SoakOptions(TimeSpan Length, TimeSpan FaultLength, int Rate, ulong Seed, string Folder);

/// <summary><c>multidc drill soak</c></summary>
internal sealed class SoakDrill() : Drill<SoakOptions>(
    "soak",
    "Run a steady mixed load through network partitions, crashes and rolling restarts, and through clock steps if the datacenters "
    + "were started with --clocks. The amount of data stays constant. Checks the history continuously, and that the use of memory, "
    + "disk, handles and threads does not keep growing.",
    $"up --set {SmallCache}")
{
    /// <summary>The default cache can take days to fill under this load, which looks like a leak.</summary>
    public const string SmallCache = "MultiDc:StoreCacheBytes=33554432";

    private readonly Option<double> minutes = DurationOption.Create(
        "--minutes",
        $"How long the load runs. Checking for resource growth requires at least {GrowthRule.LeastMinutes} minutes.", TimeUnit.Minutes,
        90.0, 0, 7 * 24 * 60);

    private readonly Option<double> seconds = DurationOption.Create(
        "--seconds", "How long each network partition or outage lasts.", TimeUnit.Seconds, 30.0, 0, 120);

    private readonly Option<int> rate = Number(
        "--rate", "The total number of gets, puts, deletes and compare-and-sets per second, across all clients.", 150, 10, 1000);

    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL);

    private readonly Option<DirectoryInfo> output = new("--output")
    {
        Description = "The folder for the samples, the plot and the evidence. They replace those of an earlier soak.",
        DefaultValueFactory = static _ => new("soak"),
    };

    protected override IEnumerable<Option> Options => [minutes, seconds, rate, seed, output, Brief];

    protected override SoakOptions Read(ParseResult parsed) => new(
        TimeSpan.FromMinutes(parsed.GetValue(minutes)), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(rate),
        parsed.GetValue(seed), parsed.GetRequiredValue(output).FullName);

    protected override async Task<DrillReport> PlayAsync(SoakOptions options, DrillStage stage)
    {
        try
        {
            return await new SoakRun(options, stage).PlayAsync();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new DrillFailedException(exception.Message);
        }
    }
}
