using MultiDc.Linearizability;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Drills.Journey;
using MultiDc.Trials.Drills.Overload;
using MultiDc.Trials.Drills.Retrying;
using MultiDc.Trials.Drills.Shop;
using MultiDc.Trials.Drills.Watching;

namespace MultiDc.Host.Tests.Drills;

/// <summary>
/// A report of each drill in which everything was kept, and one in which nothing was. Some drills also have one that was too weak to prove
/// anything.
/// </summary>
internal static class SampleReports
{
    private const long Second = 1_000_000_000;
    private const long MiB = 1024 * 1024;

    public static IReadOnlyDictionary<string, DrillReport> All { get; } = new Dictionary<string, DrillReport>
    {
        ["wiped-store"] = Faults(isKept: true),
        ["wiped-store.violated"] = Faults(isKept: false),
        ["partition.registers"] = Registers(),
        ["grains"] = new Trials.Drills.GlobalGrains.GrainsReport(
            new([new("audit", "", "", 1, 2, "5"), new("cached-get", "dc2/price", "", 3, 5, "0"), new("hit", "", "", 4, 4, "")]),
            [new("dc2 is cut off", "dc2", 0, System.Diagnostics.Stopwatch.Frequency)]),
        ["gray"] = GrayDrillTests.Report(),
        ["streams"] = StreamsDrillTests.Report(parked: 0),
        ["streams.violated"] = StreamsDrillTests.Report(parked: 1),
        ["deadlines"] = DeadlinesDrillTests.Report(),
        ["deadlines.violated"] = DeadlinesDrillTests.Report("held c\n"),
        ["bank"] = BankDrillTests.Report(),
        ["bank.violated"] = BankDrillTests.Report(backups: [24_000, 23_993, null], held: ["account/03"]),
        ["bank.weak"] = BankDrillTests.Report(backups: [24_000, null]),
        ["journey"] = Journey(isKept: true),
        ["journey.violated"] = Journey(isKept: false),
        ["overload"] = Overload(isKept: true),
        ["overload.violated"] = Overload(isKept: false),
        ["retry-storm"] = Storm(isKept: true),
        ["retry-storm.violated"] = Storm(isKept: false),
        ["shop"] = Shop(isKept: true),
        ["shop.violated"] = Shop(isKept: false),
        ["soak"] = SoakGrowthTests.Report(minutes: 90, leakMiBPerHour: 0, clockSteps: [new("dc2", 3600, 4200), new("dc1", -3600, 3900)]),
        ["soak.violated"] = SoakGrowthTests.Report(minutes: 90, leakMiBPerHour: 100),
        ["soak.weak"] = SoakGrowthTests.Report(minutes: 20, leakMiBPerHour: 100),
        ["stuck-watcher"] = Stuck(isKept: true),
        ["stuck-watcher.violated"] = Stuck(isKept: false),
        ["stuck-watcher.weak"] = Stuck(isKept: true, isWeak: true),
        ["watch-churn"] = Churn(isKept: true),
        ["watch-churn.violated"] = Churn(isKept: false),
        ["watch-churn.weak"] = Churn(isKept: true, isWeak: true),
    };

    private static JourneyReport Journey(bool isKept)
    {
        string[] told = ["5 w/a =1", "6 w/b =2", "8 w/a =4", "9 w/end-0 =end"];
        return new()
        {
            Stages = [new("three silos", 20 * Second, 30 * Second), new("five datacenters", 40 * Second, (60 * Second) + 1)],
            History =
            [
                .. Enumerable.Range(1, 80).Select(static at => Write(at)),
                Write(85, "refused") with { Result = OperationResult.Fail },
                Read(90, "k", isKept ? "v80" : "v3"),
            ],
            ReadFrom = 89 * Second,
            Notes =
            [
                new(
                    [new("in east", [4, 0, 0, 0], [isKept ? told : [.. told.Skip(1)], [], [], []], 2, null)],
                    [new(0, "w/a =0", 3), new(0, "w/a =1", 5), new(0, "w/b =2", 6), new(0, "w/b =3", null), new(0, "w/a =4", 8)],
                    [new("east", 7, Second, 2 * Second), new("east", 12, 4 * Second, 5 * Second)]),
                new([], [], [new("west", 10, (isKept ? 3 : 1) * Second, 4 * Second)]),
            ],
        };
    }

    private static FaultReport Faults(bool isKept)
    {
        var stale = new StaleReads();
        foreach (var at in new[] { 19, 23, 24, 31 })
        {
            stale.Add(at * Second, isHome: at != 23);
        }

        return new()
        {
            Kind = DrillKind.WipedStore,
            Datacenters = ["dc1", "dc2"],
            History =
            [
                .. Enumerable.Range(1, 80).Where(static at => at is < 20 or > 24).Select(static at => Write(at)),
                .. Enumerable.Range(1, 8).Select(static at => Write(at, $"other-{at}") with { Client = 10_000_001 }),
                Write(85, "refused") with { Result = OperationResult.Fail },
                Write(86, "unknown") with { Result = OperationResult.Unknown, End = null },
                Read(90, "k", isKept ? "v80" : "v3"),
                .. Enumerable.Range(1, 8).Select(static at => Read(90 + at, $"other-{at}", $"v{at}")),
            ],
            StaleReads = new Dictionary<string, StaleReads> { ["dc1"] = stale },
            ReadFrom = 89 * Second,
            Faults =
            [
                new("dc1-a is killed", "dc1", [0, 1], 20 * Second, 30 * Second),
                new("dc2 is cut off", "dc2", [1], (50 * Second) + 1, 55 * Second),
            ],
            Restarted = isKept ? [] : ["dc1-a", "dc3-b"],
            Refills = [new("dc1-a", [0, 1], 1, TimeSpan.FromSeconds(4.5678))],
            Shards = 2,
            Elections = 3,
            LeaderOf = new Dictionary<int, string> { [0] = "dc1", [1] = "dc1" },
            LongestOverrun = TimeSpan.FromMilliseconds(12.3456),
            NearestRoundTripMs = isKept ? new Dictionary<string, double> { ["dc1"] = 10.04 } : new Dictionary<string, double>(),
        };
    }

    private static FaultReport Registers() => new()
    {
        Kind = DrillKind.Partition,
        HasRegisters = true,
        Datacenters = ["dc1", "dc2"],
        History =
        [
            .. Enumerable.Range(1, 40).Select(static at => Write(at)),
            Write(25, "other") with { Start = 24_900_000_000 },
            Write(25, "other") with { Client = 10_000_001, Start = 21 * Second, Result = OperationResult.Fail },
            Read(90, "k", "v40"),
            Read(91, "other", "v25"),
        ],
        StaleReads = new Dictionary<string, StaleReads>(),
        ReadFrom = 89 * Second,
        Faults = [new("dc2 is cut off", "dc2", [0], 20 * Second, 30 * Second) { HealingFrom = 29 * Second }],
        Restarted = [],
        Refills = [],
        Shards = 1,
        Elections = 0,
        LeaderOf = new Dictionary<int, string>(),
        LongestOverrun = TimeSpan.Zero,
        NearestRoundTripMs = new Dictionary<string, double>(),
    };

    private static OverloadReport Overload(bool isKept) => new()
    {
        Options = new(Length: TimeSpan.FromSeconds(8), Times: 3, Clients: 256, MemoryLimitBytes: (isKept ? 1_024 : 500) * MiB),
        Capacity = 1_234.56,
        Offered = 3_703.68,
        ServedSecondsAfter = isKept ? 3 : null,
        Normal = [.. Enumerable.Repeat(Load(300, 300, 100), 4)],
        Overload = [.. Enumerable.Range(0, 8).Select(i => Load(3_000, 1_000, 5_000 + i) with
        {
            Failures = new Dictionary<string, int>
            {
                ["write rejected: overloaded"] = 1_900, [isKept ? "write unknown" : "exception: TimeoutException"] = isKept ? 100 : 99,
            },
        })],
        After = [.. Enumerable.Range(0, 4).Select(i => Load(300, isKept && i > 0 ? 300 : 290, isKept && i > 0 ? 100 : 20_000) with
        {
            Failures = new Dictionary<string, int> { ["read rejected: unavailable"] = isKept && i > 0 ? 0 : 10 },
        })],
        Memory =
        [
            .. from second in Enumerable.Range(-4, 16)
               from silo in new[] { "dc1-a", "dc2-a" }
               select new MemorySample(silo, TimeSpan.FromSeconds(second), (600 + second) * MiB),
        ],
        Elections = isKept ? 0UL : 2,
        Shards = 8,
        Restarted = isKept ? [] : ["dc2-a"],
    };

    private static StormReport Storm(bool isKept) => new()
    {
        Options = new(Increments: 5, Lost: 0.3, Seed: 1),
        Took = TimeSpan.FromSeconds(1.26),
        Sum = isKept ? 4 : 9,
        Answered = [1, 2, 3, isKept ? 4 : 3],
        Undecided = 1,
        AnswersLost = 2,
        Elections = 1,
        Sessions = isKept ? 10 : 5_000,
    };

    private static ShopDrillReport Shop(bool isKept) => new()
    {
        Shops = ["a", "b"],
        Figures = new(
        [
            .. Enumerable.Range(1, 45)
                .Where(static at => at is < 20 or > 24)
                .Select(static at => Seen(ShopEventKind.Answer, at, at + 0.25)),
            Seen(ShopEventKind.Answer, 21, 22) with { Status = 503, Detail = "unavailable: no leader" },
            Seen(ShopEventKind.Answer, 22, 23.5) with { Shop = "b" },
            Seen(ShopEventKind.Request, 21, 23.5) with { Detail = "2" },
            Seen(ShopEventKind.TalksTo, 22.5, 22.5) with { Detail = "c" },
            .. isKept ? [Seen(ShopEventKind.TalksTo, 33.25, 33.25)] : Array.Empty<ShopEvent>(),
        ]),
        Faults = [new("a", new("kill -9 of all of a", "a", [0, 1, 2], 20 * Second, 30 * Second))],
        Restarted = isKept ? [] : ["a-b"],
        Findings = new(7, 12, 1_234, isKept ? [] : ["cart 1 is \"wrong\" & <lost>", "cart 2", "cart 3", "cart 4"]),
    };

    private static StuckReport Stuck(bool isKept, bool isWeak = false) => new()
    {
        Options = new(Watchers: 1_000, Turns: 2, TurnLength: TimeSpan.FromSeconds(10), Rate: 40, MaxRatio: 1.5),
        Turns = isWeak ? [new(false, 0, 0, 0), new(true, 0, 0, 0)]
            : isKept ? [new(false, 100, 1.2, 9.7), new(true, 101, 1.3, 10.4), new(true, 99, 1.1, 9.9), new(false, 100, 1.2, 9.1)]
            : [new(false, 4, 1.2, 9.7), new(true, 5, 3.3, 40)],
    };

    private static ChurnReport Churn(bool isKept, bool isWeak = false) => new()
    {
        Options = new(Kills: 5, ChangesPerKill: 4, Rate: 2_500, LeastRate: isKept && !isWeak ? 900 : 2_000, Seed: 1),
        Shards = 16,
        LeaderChanges = 20,
        Elections = 30,
        Restarted = isKept ? [] : ["dc1-a"],
        From = TimeSpan.FromSeconds(10.5),
        To = TimeSpan.FromSeconds(14.53),
        Writes = [new([[10, 9_000], [11, 1_000], [12, 1_001], [13, 800], [14, 9_000]], 3, 4, isKept ? 0 : 5), new([[11, 100]], 1, 0, 0)],
        Streams = [new("in dc1", 12_345, 0), new("in dc1 that resumes", 12_345, 24)],
        Differences = new(24_690, isKept ? [] : ["the watcher in dc1, shard 0, after 7 events: told '', in the log '8 k =v'"]),
    };

    private static Operation Write(long at, string key = "k") => new()
    {
        Client = 1,
        Kind = OperationKind.Put,
        Key = key,
        Value = $"v{at}",
        Start = (at * Second) - 1_234_567,
        End = at * Second,
        Result = OperationResult.Ok,
    };

    private static Operation Read(long at, string key, string found) =>
        Write(at, key) with { Kind = OperationKind.Get, Value = null, Output = found };

    private static LoadSecond Load(int begun, int done, long tenths) => new()
    {
        Begun = begun, Done = done, Failures = new Dictionary<string, int>(), Latencies = [[tenths, done]],
    };

    private static ShopEvent Seen(ShopEventKind kind, double start, double end)
    {
        var (status, detail) = kind == ShopEventKind.TalksTo ? (0, "a") : (200, "");
        return new(kind, "a", (long)(start * Second), (long)(end * Second), true, status, detail, "/carts/1/lines");
    }
}
