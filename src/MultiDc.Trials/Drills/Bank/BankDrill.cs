using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Bank;

/// <summary><c>multidc drill bank</c></summary>
internal sealed class BankDrill() : Drill<BankOptions>(
    "bank",
    "Run transactions over several shards while datacenters are killed and cut off, replicas move, and clients are killed. Check their "
    + "history, the sum of all accounts in reads and in backups, and that no key stays held.")
{
    private readonly Option<int> rounds = Number("--rounds", "How often each fault happens. 0: none does.", 1, 0, 100);

    private readonly Option<double> seconds = DurationOption.Create(
        "--seconds", "How long each fault lasts, and the time before the first.", TimeUnit.Seconds, 10.0, 0, 600);

    private readonly Option<bool> hot = new("--hot")
    {
        Description = "16 clients make their transfers between the same two accounts, in two shards. Each of them must get through.",
    };

    private readonly Option<ulong> seed = Number("--seed", "The seed of all random choices.", 1UL);

    private readonly Option<FileInfo?> history = new("--history")
    {
        Description = "Write the transactions on lists to this file, one per line. The first is the T0 of the report.",
    };

    protected override IEnumerable<Option> Options => [rounds, seconds, hot, seed, history];

    protected override BankOptions Read(ParseResult parsed) => new(
        parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(hot), parsed.GetValue(seed),
        parsed.GetValue(history)?.FullName);

    protected override Task<DrillReport> PlayAsync(BankOptions options, DrillStage stage) => new BankRun(options, stage).PlayAsync();
}
