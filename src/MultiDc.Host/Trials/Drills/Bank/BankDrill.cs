using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Bank;

/// <summary><c>multidc drill bank</c></summary>
internal sealed class BankDrill() : Drill<BankOptions>(
    "bank",
    "Run cross-shard transactions during datacenter failures, network partitions, replica moves and client crashes. Checks the transaction "
    + "history, the total of all accounts in reads and backups, and that no key stays locked.")
{
    private readonly Option<int> rounds = Number("--rounds", "How many times to inject each fault. Use 0 for no faults.", 1, 0, 100);

    private readonly Option<double> seconds = DurationOption.Create(
        "--seconds", "How long each fault lasts, and the delay before the first one.", TimeUnit.Seconds, 10.0, 0, 600);

    private readonly Option<bool> hot = new("--hot")
    {
        Description = "Make 16 clients transfer between the same two accounts, in two shards. Every client must make progress.",
    };

    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL);

    private readonly Option<FileInfo?> history = new("--history")
    {
        Description = "Write the transactions on lists to this file, one per line. The first line is T0 in the report.",
    };

    protected override IEnumerable<Option> Options => [rounds, seconds, hot, seed, history];

    protected override BankOptions Read(ParseResult parsed) => new(
        parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(hot), parsed.GetValue(seed),
        parsed.GetValue(history)?.FullName);

    protected override Task<DrillReport> PlayAsync(BankOptions options, DrillStage stage) => new BankRun(options, stage).PlayAsync();
}
