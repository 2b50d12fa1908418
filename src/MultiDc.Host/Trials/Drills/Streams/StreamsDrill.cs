using System.CommandLine;
using MultiDc.Trials.Drills.Applications;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Streams;

/// <summary>The options of <c>multidc drill streams</c>.</summary>
internal sealed record StreamsOptions(int Rounds, int Silos, int WaitingStreams, bool OnlyKills, bool ChecksTokens, string? Program);

/// <summary>An application with a cluster in each datacenter. All clusters publish to the same streams.</summary>
internal sealed class StreamsDrill() : Drill<StreamsOptions>(
    "streams",
    "Kill, pause, partition and drain the clusters of an application with streams, split its keyspace, and check every event.")
{
    private readonly Option<int> rounds =
        Number("--rounds", "How many times to inject each fault before the split.", 1, 1, 100);

    private readonly Option<int> silos = BankProgram.CreateSilosOption();

    private readonly Option<int> waiting = Number(
        "--waiting-streams", "How many additional streams have an undelivered event, and no producer, at the first kill.", 0, 0, 100_000);

    private readonly Option<bool> onlyKill = new("--only-kill")
    {
        Description = "Only kill a datacenter in each round. Skip the other faults and the split.",
    };

    private readonly Option<bool> off = new("--without-token-check")
    {
        Description = "Let the grains count events without checking their tokens, to show that the drill then fails.",
    };

    private readonly Option<FileInfo?> program = BankProgram.CreateOption();

    protected override IEnumerable<Option> Options => [rounds, silos, waiting, onlyKill, off, program, Brief];

    protected override StreamsOptions Read(ParseResult parsed) => new(
        parsed.GetValue(rounds), parsed.GetValue(silos), parsed.GetValue(waiting), parsed.GetValue(onlyKill), !parsed.GetValue(off),
        parsed.GetValue(program)?.FullName);

    protected override async Task<DrillReport> PlayAsync(StreamsOptions options, DrillStage stage)
    {
        var mode = options.ChecksTokens ? "streams" : "streams-unchecked";

        // On a slow machine, the full load would starve restarting processes and the commands that cause the faults.
        var work = stage.IsBrief ? "work" : "work-fast";
        var workload = new ApplicationWorkload(BankProgram.Find(options.Program, stage), mode, work, "successes", "successes")
        {
            HasOwnKeyspace = true,
            Silos = options.Silos,
        };
        using var clusters = new ApplicationClusters(workload, stage);
        return await new StreamsRun(options, clusters, stage).PlayAsync();
    }
}
