using System.CommandLine;
using System.Globalization;
using System.Text.Json;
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
        var bank = stage.StartPart(stage.System.FullDatacenters[^1], BankPart.Name, "0", journal, "spread");
        stage.Observers = stage.System.FullDatacenters.ToDictionary(static datacenter => datacenter, _ => bank);
        var splitter = stage.StartPart(stage.System.FullDatacenters[0], SplitPart.Name);
        await stage.UntilWholeAsync();
        await RequireAsync(bank, $"open {SplitOptions.Parents}");
        await RequireAsync(splitter, $"fill {options.Keys}");
        await RequireAsync(splitter, $"work {options.Writers}");
        await RequireAsync(bank, "work 1 1 2");
        stage.Tell($"keyspace '{keyspace}' has {SplitOptions.Parents} shards and {options.Keys:n0} keys, and clients work");
        await stage.WaitAsync(options.Length);

        var driver = await splitter.OrderAsync("driver", stage.Stop);
        await RequireAsync(splitter, "split");
        stage.Tell($"{driver} copies the keys");
        long? killedAt = null;
        if (options.Kills)
        {
            await stage.KillDatacenterAsync(driver, [], options.Length, () => Task.FromResult(killedAt = stage.Now));
        }

        await RequireAsync(splitter, "wait");
        stage.Tell($"the keyspace has {SplitOptions.Children} shards");
        stage.Keyspace = await bank.OrderAsync("group", stage.Stop);
        await Task.WhenAll(stage.UntilWholeAsync(), stage.WaitAsync(SplitPart.LockLife));
        await RequireAsync(bank, "rest");
        var seen = JsonSerializer.Deserialize<SplitSeen>(await splitter.OrderAsync("rest", stage.Stop))!;
        var held = await bank.OrderAsync("touch", stage.Stop);
        var sum = await bank.OrderAsync($"sum {keyspace}", stage.Stop);
        var report = new SplitDrillReport(
            options, seen, [.. BankJournal.Read(journal)],
            sum.Length > 0 ? long.Parse(sum, CultureInfo.InvariantCulture) : null, held.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            killedAt);
        if (report.Problems().Count == 0 && await bank.OrderAsync($"drop {keyspace}", stage.Stop) is { Length: > 0 } left)
        {
            stage.Tell(left);
        }

        return report;

        async Task RequireAsync(DrillProcess part, string order)
        {
            if (await part.OrderAsync(order, stage.Stop) is { Length: > 0 } problem)
            {
                throw new DrillFailedException(problem);
            }
        }
    }
}
