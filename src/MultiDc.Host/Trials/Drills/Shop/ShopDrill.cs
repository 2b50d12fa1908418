using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Shop;

/// <summary>The options of <c>multidc drill shop</c>.</summary>
/// <param name="Rounds">How often a datacenter is killed.</param>
/// <param name="FaultLength">How long it stays down each time.</param>
/// <param name="Customers">The number of customers of each shop.</param>
/// <param name="Seed">The seed of all random choices.</param>
internal sealed record ShopDrillOptions(int Rounds, TimeSpan FaultLength, int Customers, ulong Seed);

/// <summary>
/// Customers use both shops from a datacenter without a shop. The datacenter of a shop is killed and restarted, while the shop itself keeps
/// running. At the end, the drill checks every cart and all stock.
/// </summary>
internal sealed class ShopDrill() : Drill<ShopDrillOptions>(
    "shop", "Kill the datacenter of a web app under load, and check its carts and stock.", "up --shop")
{
    /// <summary>A brief drill waits for so many changes through each shop: before a fault, in it, and after it.</summary>
    private const int Successes = 10;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReturnPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(200);

    private readonly Option<int> rounds = Number("--rounds",
        "How many times to kill a datacenter. The drill alternates between the datacenters that run a shop.", 1, 1, 1_000);
    private readonly Option<double> seconds = DurationOption.Create<double>(
        "--seconds", "How long the datacenter stays down each time.", TimeUnit.Seconds, 10, 0, 3_600);
    private readonly Option<int> customers = Number("--customers", "The number of customers of each shop.", 4, 1, 1_000);
    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL);

    protected override IEnumerable<Option> Options => [rounds, seconds, customers, seed, Brief];

    protected override ShopDrillOptions Read(ParseResult parsed) =>
        new(parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(customers), parsed.GetValue(seed));

    protected override async Task<DrillReport> PlayAsync(ShopDrillOptions options, DrillStage stage)
    {
        var system = stage.System;
        if (system.Shops.Count < 2)
        {
            throw new DrillFailedException("this drill needs shops: use \"up --shop\"");
        }

        var outside = system.Datacenters.First(datacenter => !system.Shops.ContainsKey(datacenter));
        stage.StartObserver(outside);
        await stage.UntilWholeAsync();
        var events = stage.FileOf("customers.ndjson");
        var customers = stage.Start(outside, CustomersCommand.Of(stage, options, events));
        await customers.OrderAsync(new WorkOrder(), stage.Stop);
        stage.Tell($"{options.Customers} customers of each of {string.Join(" and ", system.Shops.Values)}, from {outside}");
        await stage.LetWorkAsync(WarmUp, Successes, customers);
        await UntilAtHomeAsync(customers, stage);
        var faults = new List<ShopFault>();
        var shops = system.Shops.Keys.Order(StringComparer.Ordinal).ToArray();
        for (var round = 0; round < options.Rounds; round++)
        {
            var victim = shops[round % shops.Length];
            var led = (await stage.UntilWholeAsync()).LedBy(victim);
            await stage.KillDatacenterAsync(
                victim, led, options.FaultLength, () => stage.LetWorkAsync(TimeSpan.Zero, Successes, customers));
            faults.Add(new(victim, stage.Faults[^1]));
            await UntilAtHomeAsync(customers, stage);
            await stage.LetWorkAsync(ShopFigures.HealingLength, Successes, customers);
        }

        await stage.UntilWholeAsync();
        await customers.OrderAsync(new RestOrder(), stage.Stop);
        stage.Tell("all quiet; looking at every cart and all stock once more");
        var findings = await customers.AskAsync(new CheckCartsOrder(), stage.Stop);
        return new ShopDrillReport
        {
            Shops = shops,
            Figures = new(await CustomersCommand.ReadEventsAsync(events, stage.Stop)),
            Faults = faults,
            Restarted = stage.Restarted,
            Findings = findings,
        };
    }

    /// <summary>
    /// Waits until the shops use their own datacenters again. If they do not, the wait ends without an error, because the verdict covers
    /// that.
    /// </summary>
    private static async Task UntilAtHomeAsync(DrillProcess customers, DrillStage stage)
    {
        var lookingSince = stage.Time.GetTimestamp();
        while (!await customers.AskAsync(new AtHomeOrder(), stage.Stop) && stage.Time.GetElapsedTime(lookingSince) < ReturnPatience)
        {
            await stage.WaitAsync(LookPause);
        }
    }
}
