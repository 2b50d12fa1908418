using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Trials.Drills.Applications;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.GlobalGrains;

/// <summary>The options of <c>multidc drill grains</c>.</summary>
internal sealed record GrainsOptions(int Rounds, int Silos, bool OnlySilos, bool IsGlobal, bool Switches, string? Program);

/// <summary>An application with a cluster in each datacenter. Its counters answer from memory, and its bank uses transactions.</summary>
internal sealed class GrainsDrill() : Drill<GrainsOptions>(
    "grains", "Kill, pause, partition and drain the clusters of an application with global grains, and check every response.")
{
    private const int PlainReads = 20;

    private readonly Option<int> rounds = Number("--rounds", "How many times to inject each fault.", 1, 0, 1_000);
    private readonly Option<int> silos = BankProgram.CreateSilosOption();
    private readonly Option<bool> onlySilos = new("--only-silos")
    {
        Description = "Give only the first cluster several --silos, and only kill and freeze one of them, under a light load.",
    };
    private readonly Option<bool> off =
        new("--without-global-grains")
        {
            Description = "Run without global grains, to show that the drill then fails even without a fault.",
        };
    private readonly Option<bool> switches = new("--switch")
    {
        Description = "After the last round, turn global grains off and on again for the class that has cached reads.",
    };
    private readonly Option<FileInfo?> program = BankProgram.CreateOption();

    protected override IEnumerable<Option> Options => [rounds, silos, onlySilos, off, switches, program, Brief];

    protected override GrainsOptions Read(ParseResult parsed)
    {
        var options = new GrainsOptions(
            parsed.GetValue(rounds), parsed.GetValue(silos), parsed.GetValue(onlySilos), !parsed.GetValue(off), parsed.GetValue(switches),
            parsed.GetValue(program)?.FullName);
        if (options is { OnlySilos: true } and ({ Silos: 1 } or { IsGlobal: false } or { Switches: true }))
        {
            throw new CommandException(
                ExitCode.WrongUsage, "--only-silos needs --silos 2 or more, and does not go with --switch or --without-global-grains");
        }

        return options;
    }

    protected override async Task<DrillReport> PlayAsync(GrainsOptions options, DrillStage stage)
    {
        var file = BankProgram.Find(options.Program, stage);
        if (options.OnlySilos)
        {
            return await LoseSilosAsync(file, options, stage);
        }

        var name = options.IsGlobal ? "bank-with-prices" : "bank";

        // Transactions that a fault has met hold their locks until Orleans' timeouts, so a brief drill waits only for reads.
        var bank = new ApplicationWorkload(
            file, options.IsGlobal ? "global" : "plain", $"work {name}", "successes", BriefProgress: "reads")
        {
            Silos = options.Silos,
        };
        using var clusters = new ApplicationClusters(bank, stage);
        var faults = new ClusterFaults(clusters, stage);
        ClusterFault? switchedOff = null;
        await clusters.StartAllAsync();
        if (options.IsGlobal)
        {
            await faults.PlayAsync(options.Rounds);
            if (options.Switches)
            {
                switchedOff = await faults.SwitchAsync("price");
            }

            await clusters.SendAllAsync("rest");
            await clusters[clusters.Names[0]].SendAsync($"check {name}", stage.Stop);
        }
        else
        {
            await clusters.UntilGrownAsync("reads", PlainReads);
        }

        clusters.KillAll();
        var history = GrainHistory.Read(clusters.EventFiles);
        return new GrainsReport(switchedOff is null ? history : history.WithoutPriceReads(switchedOff.From, switchedOff.To), faults.Caused);
    }

    private static async Task<DrillReport> LoseSilosAsync(string file, GrainsOptions options, DrillStage stage)
    {
        using var clusters = new ApplicationClusters(
            new(file, "global", "pace light", "successes", "successes") { Silos = options.Silos, HasOneLargeCluster = true }, stage);
        var faults = new ClusterFaults(clusters, stage);
        await clusters.StartAllAsync();
        await faults.PlaySiloLossesAsync(options.Rounds);
        clusters.KillAll();
        return new GrainsReport(GrainHistory.Read(clusters.EventFiles), faults.Caused) { Kinds = ["get", "increment"] };
    }
}
