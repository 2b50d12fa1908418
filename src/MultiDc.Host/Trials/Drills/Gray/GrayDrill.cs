using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Trials.Drills.Applications;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>The options of <c>multidc drill gray</c>.</summary>
internal sealed record GrayOptions(GrayFault[] Faults, int PutRate, int GetRate, int WarmUpSeconds, bool HasGrains, string? Program);

/// <summary>Measures what callers in healthy datacenters suffer from a datacenter that is slow instead of dead.</summary>
internal sealed class GrayDrill : Drill<GrayOptions>
{
    private readonly Option<string[]> faults = new("--fault")
    {
        Description = "A fault with optional settings, such as slow-disk:ms=600,in=dc2 or starved:for=400,every=500. Repeat the option for "
            + $"more. The faults are {GrayFault.KindNames}. Default: all of them, some in several sizes.",
        HelpName = "fault",
    };

    private readonly Option<int?> seconds = new("--seconds")
    {
        Description = "The duration of each fault. Default: 16, but 24 for incoming-hang and 30 for an overload.",
    };

    private readonly Option<int> puts = Number("--puts", "Puts of 1 KiB per second from each datacenter.", 3, 1, 1_000);
    private readonly Option<int> gets = Number("--gets", "Gets per second from each datacenter.", 2, 1, 1_000);
    private readonly Option<int> warmUp = Number("--warm-up", "The minimum seconds of steady load before each fault.", 2, 0, 3_600);
    private readonly Option<bool> withoutGrains =
        new("--without-grains") { Description = "Do not run the application with global grains." };
    private readonly Option<FileInfo?> program = BankProgram.CreateOption();

    public GrayDrill()
        : base("gray", "Slow down disks, processes and links, and measure the calls of the healthy datacenters.", "up --gray") =>
        seconds.RequireRange(1, 3_600);

    protected override IEnumerable<Option> Options => [faults, seconds, puts, gets, warmUp, withoutGrains, program];

    protected override GrayOptions Read(ParseResult parsed)
    {
        var chosen = parsed.GetValue(faults) is { Length: > 0 } named ? named : GrayFault.Table;
        try
        {
            return new(
                [.. chosen.Select(text => GrayFault.Parse(text, parsed.GetValue(seconds)))], parsed.GetValue(puts), parsed.GetValue(gets),
                parsed.GetValue(warmUp), !parsed.GetValue(withoutGrains), parsed.GetValue(program)?.FullName);
        }
        catch (FormatException exception)
        {
            throw new CommandException(ExitCode.WrongUsage, $"--fault: {exception.Message}");
        }
    }

    protected override async Task<DrillReport> PlayAsync(GrayOptions options, DrillStage stage)
    {
        if (stage.System.DiskControls.Count == 0 || stage.System.Witnesses.Any())
        {
            throw new DrillFailedException("start the datacenters with \"local.sh up --gray\" or \"up --etcd\", and without --witness");
        }

        using var grains = options.HasGrains ? new GrayGrains(BankProgram.Find(options.Program, stage), stage) : null;
        return await new GrayRun(options, grains, stage).RunAsync();
    }
}
