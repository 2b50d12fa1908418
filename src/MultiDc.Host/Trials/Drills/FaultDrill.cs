using System.CommandLine;
using System.Text.Json;
using MultiDc.CommandLine;
using MultiDc.Trials.Histories;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills;

/// <summary>
/// Causes faults while clients in every datacenter read and write. Then it reads every key again, and checks the history.
/// </summary>
internal sealed class FaultDrill() : Drill<FaultOptions>(
    "drill", "Inject faults into running datacenters under load, and check what clients observed.")
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20);

    private static readonly IReadOnlyDictionary<string, DrillKind> Kinds = Enum.GetValues<DrillKind>()
        .ToDictionary(static kind => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString()));

    private readonly Argument<string> kind = new("drill")
    {
        Description = $"The drill to run: {string.Join(", ", Kinds.Keys)}. docs/reference/drills.md describes each.", HelpName = "DRILL",
    };

    private readonly Option<int> rounds = Number(
        "--rounds",
        "How many times to inject the fault. Does not apply to flapping, rolling-restart, grow, new-ca, chaos or quiet.", 1, 1, 1_000);

    private readonly Option<double?> seconds = DurationOption.Optional(
        "--seconds",
        "How long each fault lasts. For flapping, chaos and quiet: how long the drill lasts. Default: 10 to 600, depending on the drill.",
        0, 1_000_000);

    private readonly Option<bool> forget = new("--forget")
    {
        Description = "Only for redis-loss: Redis loses its data, and then a silo of its datacenter is restarted three times.",
    };

    private readonly Option<bool> registers = new("--registers")
    {
        Description = "Only for dc-loss, partition, pause and slow-link: the clients use a keyspace of registers instead of Raft shards.",
    };

    private readonly Option<int> workers = Number(
        "--workers", "The number of readers, and the number of writers, in each datacenter.", 2, 1, 1_000);
    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL);

    private readonly Option<FileInfo?> history = new("--history")
    {
        Description = "Write the history to this file, as NDJSON with one operation per line.",
    };

    protected override IEnumerable<Option> Options => [rounds, seconds, forget, registers, workers, seed, history, Brief];

    public override Command Create(Surroundings surroundings, Option<FileInfo> script)
    {
        var command = base.Create(surroundings, script);
        kind.AcceptOnlyFromAmong([.. Kinds.Keys]);
        command.Add(kind);
        command.Validators.Add(result =>
        {
            if (result.GetValue(forget) && result.GetValue(kind) is { } chosen && Kinds.GetValueOrDefault(chosen) != DrillKind.RedisLoss)
            {
                result.AddError("--forget can only be used with redis-loss.");
            }

            if (result.GetValue(registers) && result.GetValue(kind) is { } name && Kinds.GetValueOrDefault(name)
                is not (DrillKind.DcLoss or DrillKind.Partition or DrillKind.Pause or DrillKind.SlowLink))
            {
                result.AddError("--registers can only be used with dc-loss, partition, pause and slow-link.");
            }
        });
        return command;
    }

    protected override FaultOptions Read(ParseResult parsed)
    {
        var which = Kinds[parsed.GetRequiredValue(kind)];
        return new(
            which,
            parsed.GetValue(rounds),
            parsed.GetValue(seconds) is { } length ? TimeSpan.FromSeconds(length) : DrillScenarios.UsualLength(which),
            parsed.GetValue(forget),
            parsed.GetValue(registers),
            parsed.GetValue(workers),
            parsed.GetValue(seed),
            parsed.GetValue(history)?.FullName);
    }

    protected override async Task<DrillReport> PlayAsync(FaultOptions options, DrillStage stage)
    {
        var system = stage.System;
        if (DescribeObstacle(options, system) is { } obstacle)
        {
            throw new DrillFailedException(obstacle);
        }

        var whole = await stage.UntilWholeAsync();
        await using var leaders = new PinnedLeaders(stage);
        if (options is { Kind: DrillKind.Quiet, Registers: false })
        {
            await leaders.PinAsync();
        }

        var (keyspace, shards) = options.Registers ? (DrillWorkload.Registers, 1) : (DrillWorkload.Keyspace, whole.Shards);
        string[] histories = [.. system.FullDatacenters.Select(datacenter => stage.FileOf($"{datacenter}.ndjson"))];
        var loads = stage.StartParts(
            LoadPart.Name, i => new LoadSettings(i, options.Workers, options.Seed, histories[i], shards, keyspace));
        if (options.Registers)
        {
            await CreateRegistersAsync(stage, loads[0]);
        }

        await stage.OrderAllAsync(loads, static _ => new WorkOrder());
        var without = system.Witnesses.Any() ? $" but {string.Join(", ", system.Witnesses)}, a witness" : "";
        stage.Tell($"{options.Workers} readers and {options.Workers} writers in every datacenter{without}");
        await stage.LetWorkAsync(WarmUp, DrillScenarios.Successes, loads);
        var before = await stage.UntilWholeAsync();

        await DrillScenarios.PlayAsync(stage, options, loads);

        var after = await stage.UntilWholeAsync();
        await stage.OrderAllAsync(loads, static _ => new RestOrder());
        await stage.UntilWholeAsync();
        stage.Tell("all quiet; reading every key once more");
        var readFrom = stage.Now;
        await loads[0].OrderAsync(new ReadAllOrder(), stage.Stop);
        var overruns = await stage.AskAllAsync(loads, static _ => new WriteHistoryOrder());
        if (options.Registers && await loads[0].AskAsync(new DropOrder(keyspace), stage.Stop) is { IsDropped: false } result)
        {
            stage.Tell($"keyspace '{keyspace}' may still be there: {result.Description}");
        }

        var report = new FaultReport
        {
            Kind = options.Kind,
            HasRegisters = options.Registers,
            Datacenters = system.FullDatacenters,
            History = [.. histories.SelectMany(HistoryFile.Read)],
            StaleReads = options.Registers ? [] : system.FullDatacenters.Zip(histories, LoadPart.ReadStaleReads).ToDictionary(),
            ReadFrom = readFrom,
            Faults = stage.Faults,
            Restarted = stage.Restarted,
            Refills = stage.Refills,
            Shards = shards,
            Elections = options.Registers ? 0 : after.Terms - before.Terms,
            LeaderOf = options.Registers ? new Dictionary<int, string>() : after.LeaderOf,
            LongestOverrun = overruns.Max(),
            NearestRoundTripMs = system.NearestRoundTripMs,
        };
        if (options.HistoryFile is { } file)
        {
            HistoryFile.Write(file, report.History);
        }

        return report;
    }

    private static async Task CreateRegistersAsync(DrillStage stage, DrillProcess load)
    {
        stage.AcceptorGeneration = await load.AskAsync(new CreateRegistersOrder(), stage.Stop);
        await stage.UntilWholeAsync();
        stage.Tell($"keyspace '{DrillWorkload.Registers}' has registers, with an acceptor in every datacenter");
    }

    /// <summary>Describes why the drill is not possible with the running datacenters. Null if it is.</summary>
    private static string? DescribeObstacle(FaultOptions options, LocalSystem system) => options.Kind switch
    {
        _ when options.Registers && system.Witnesses.Any() => "registers have no witnesses: use \"up\" without --witness",
        DrillKind.PostgresLoss when system.Store != "postgres" => "this drill needs PostgreSQL: use \"up --store postgres\"",
        DrillKind.WitnessLoss when !system.Witnesses.Any() => "this drill needs a witness: use \"up --witness\"",
        DrillKind.WipedStore or DrillKind.Grow when system.Store == "postgres" =>
            "this drill needs data folders: use \"up --store rocksdb\"",
        DrillKind.Grow when system.Silos.Values.Any(static silos => silos.Count < 2) =>
            "this drill needs several silos in each datacenter: use \"up --silos 3 --add-later\"",
        DrillKind.NewCa when !Directory.Exists(NewCaScenario.FolderIn(system)) => "this drill needs certificates: use \"up --tls\"",
        _ => null,
    };
}
