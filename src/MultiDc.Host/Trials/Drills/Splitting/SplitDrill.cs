using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Trials.Drills.Bank;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Splitting;

internal sealed record SplitOptions(int Keys, int Writers, bool Kills, TimeSpan Length)
{
    public const int Parents = 8;
    public const int Children = 32;
}

/// <summary><c>multidc drill split</c></summary>
internal sealed class SplitDrill() : Drill<SplitOptions>(
    "split",
    "Split 8 shards into 32 under puts and transactions. Check their history, the sum of all accounts, the keys, held locks and a watch.")
{
    private readonly Option<int> keys = Number("--keys", "The number of 256-byte keys to load before the split.", 100_000, 0, 10_000_000);
    private readonly Option<int> writers = Number("--writers", "The number of clients that write continuously.", 16, 1, 1024);
    private readonly Option<bool> kill = new("--kill")
    {
        Description = "Kill the datacenter that coordinates the split while it copies the keys.",
    };

    private readonly Option<double> seconds = DurationOption.Create(
        "--seconds", "How long the load runs before the split, and how long the datacenter stays down.", TimeUnit.Seconds, 10.0, 1, 600);

    protected override IEnumerable<Option> Options => [keys, writers, kill, seconds];

    protected override SplitOptions Read(ParseResult parsed) =>
        new(parsed.GetValue(keys), parsed.GetValue(writers), parsed.GetValue(kill), TimeSpan.FromSeconds(parsed.GetValue(seconds)));

    protected override async Task<DrillReport> PlayAsync(SplitOptions options, DrillStage stage)
    {
        var keyspace = DrillSurroundings.PrefixOf(stage.StartedAt);
        var journal = stage.FileOf("bank.ndjson");
        var bank = stage.StartPart(stage.System.FullDatacenters[^1], BankPart.Name, new BankSettings(0, journal, IsHot: false));
        stage.Observers = stage.System.FullDatacenters.ToDictionary(static datacenter => datacenter, _ => bank);
        var splitter = stage.StartPart(stage.System.FullDatacenters[0], SplitPart.Name);
        await stage.UntilWholeAsync();
        await bank.OrderAsync(new OpenAccountsOrder(SplitOptions.Parents), stage.Stop);
        await splitter.OrderAsync(new FillOrder(options.Keys), stage.Stop);
        await splitter.OrderAsync(new StartSplitLoadOrder(options.Writers), stage.Stop);
        await bank.OrderAsync(new StartBankOrder(Seed: 1, Tellers: [1, 2]), stage.Stop);
        stage.Tell($"keyspace '{keyspace}' has {SplitOptions.Parents} shards and {options.Keys:n0} keys, and clients work");
        await stage.WaitAsync(options.Length);

        var driver = await splitter.AskAsync(new FindDriverOrder(), stage.Stop);
        await splitter.OrderAsync(new StartSplitOrder(), stage.Stop);
        stage.Tell($"{driver} copies the keys");
        long? killedAt = null;
        if (options.Kills)
        {
            await stage.KillDatacenterAsync(driver, [], options.Length, () => Task.FromResult(killedAt = stage.Now));
        }

        await splitter.OrderAsync(new AwaitSplitOrder(), stage.Stop);
        stage.Tell($"the keyspace has {SplitOptions.Children} shards");
        await stage.ObserveAsync(keyspace);
        await Task.WhenAll(stage.UntilWholeAsync(), stage.WaitAsync(SplitPart.LockLife));
        await bank.OrderAsync(new RestOrder(), stage.Stop);
        var seen = await splitter.AskAsync(new FinishSplitLoadOrder(), stage.Stop);
        var held = await bank.AskAsync(new FindHeldKeysOrder(), stage.Stop);
        var sum = await bank.AskAsync(new SumOrder(keyspace), stage.Stop);
        var report = new SplitDrillReport(options, seen, [.. BankJournal.Read(journal)], sum, held, killedAt);
        if (report.Problems().Count == 0)
        {
            await stage.DropAsync(keyspace);
        }

        return report;
    }
}
