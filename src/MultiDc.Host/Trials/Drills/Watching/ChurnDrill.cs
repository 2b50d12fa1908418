using System.CommandLine;
using MultiDc.Raft;
using MultiDc.Trials.Drills.Checks;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>The options of <c>multidc drill watch-churn</c>.</summary>
/// <param name="Kills">How often a silo is killed.</param>
/// <param name="ChangesPerKill">How often a leader is changed before each kill.</param>
/// <param name="Rate">Writes per second that clients start, over all datacenters.</param>
/// <param name="LeastRate">Writes per second that must be acknowledged on average.</param>
/// <param name="Seed">The seed of all random choices.</param>
internal sealed record ChurnOptions(int Kills, int ChangesPerKill, int Rate, int LeastRate, ulong Seed);

/// <summary>
/// Watchers and writers run in every datacenter, while leaders are changed and silos killed. At the end, a last key is written in each
/// shard. Then the silos of one datacenter are stopped, and their logs are compared with the events of all watchers.
/// </summary>
internal sealed class ChurnDrill() : Drill<ChurnOptions>(
    "watch-churn",
    "Change leaders and kill silos, and check that watchers miss nothing. Compares the events of watchers in every datacenter with the "
    + "log.",
    "up --shards 16")
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ChangePatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Away = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(300);

    private readonly Option<int> kills = Number("--kills", "How many times to kill a silo, a different one each time.", 5, 0, 1_000);
    private readonly Option<int> changes = Number("--changes", "How many times to change a leader before each kill.", 4, 0, 1_000);

    private readonly Option<int> rate = Number(
        "--rate", "The total number of writes to start per second, across all datacenters.", 2_500, 1, 1_000_000);

    private readonly Option<int> least = Number(
        "--least-rate", "The minimum average number of acknowledged writes per second.", 2_000, 0, 1_000_000);

    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL);

    protected override IEnumerable<Option> Options => [kills, changes, rate, least, seed];

    protected override ChurnOptions Read(ParseResult parsed) =>
        new(parsed.GetValue(kills), parsed.GetValue(changes), parsed.GetValue(rate), parsed.GetValue(least), parsed.GetValue(seed));

    protected override async Task<DrillReport> PlayAsync(ChurnOptions options, DrillStage stage)
    {
        if (stage.System.Store == "postgres")
        {
            throw new DrillFailedException(
                "this drill reads logs in the silos' data folders: use \"up --store rocksdb\"");
        }

        await stage.UntilWholeAsync();
        var parts = stage.StartParts(ChurnPart.Name);
        await stage.OrderAllAsync(parts, static _ => new WatchOrder());
        await stage.OrderAllAsync(parts, i => new StartChurnOrder((double)options.Rate / parts.Count, options.Seed + (ulong)i));
        stage.Tell($"two watchers in each datacenter, and {options.Rate:n0} writes a second in all");
        await stage.WaitAsync(WarmUp);
        var before = await stage.UntilWholeAsync();
        var from = stage.Time.GetElapsedTime(stage.StartedAt);
        var changed = await ChurnAsync(options, stage, parts[0]);
        var to = stage.Time.GetElapsedTime(stage.StartedAt);
        var after = await stage.UntilWholeAsync();
        var written = await stage.AskAllAsync(parts, static _ => new StopChurnOrder());
        await parts[0].OrderAsync(new MarkEndOrder(before.Shards), stage.Stop);
        stage.Tell("all quiet; waiting until every watcher has seen the end");
        var streams = (await stage.AskAllAsync(parts, _ => new CollectEventsOrder(before.Shards))).SelectMany(static own => own).ToArray();
        return new ChurnReport
        {
            Options = options,
            Shards = before.Shards,
            LeaderChanges = changed,
            Elections = after.Terms - before.Terms,
            Restarted = stage.Restarted,
            From = from,
            To = to,
            Writes = written,
            Streams = [.. streams.Select(StreamFigures.Of)],
            Differences = StreamComparison.WithLogs(streams, await ReadLogsAsync(stage, before.Shards, streams)),
        };
    }

    private static async Task<int> ChurnAsync(ChurnOptions options, DrillStage stage, DrillProcess asking)
    {
        var random = new SeededRandomSource(options.Seed);
        var silos = stage.System.FullDatacenters.SelectMany(datacenter => stage.System.Silos[datacenter].Index())
            .OrderBy(static silo => silo.Index)
            .Select(static silo => silo.Item)
            .ToArray();
        var changes = 0;
        for (var kill = 0; kill < Math.Max(options.Kills, 1); kill++)
        {
            for (var change = 0; change < options.ChangesPerKill; change++)
            {
                changes += await ChangeLeaderAsync(stage, asking, random) ? 1 : 0;
            }

            if (kill < options.Kills)
            {
                var silo = silos[kill % silos.Length];
                stage.Tell($"{changes} leaders changed; kill -9 of {silo}");
                await stage.DoAsync("kill", silo);
                await stage.WaitAsync(Away);
                await stage.DoAsync("start", silo);
                await stage.UntilWholeAsync();
            }
        }

        return changes;
    }

    private static async Task<bool> ChangeLeaderAsync(DrillStage stage, DrillProcess asking, SeededRandomSource random)
    {
        var view = await stage.UntilWholeAsync();
        var shard = random.Next(0, view.Shards);
        string[] others = [.. stage.System.FullDatacenters.Where(datacenter => datacenter != view.LeaderOf[shard])];
        var to = others[random.Next(0, others.Length)];
        var askedSince = stage.Time.GetTimestamp();
        for (; stage.Time.GetElapsedTime(askedSince) < ChangePatience; await stage.WaitAsync(LookPause))
        {
            await asking.OrderAsync(new ChangeLeaderOrder(shard, to), stage.Stop);
            var now = await stage.ViewAsync(stage.System.FullDatacenters[0]);
            if (now.LeaderOf.GetValueOrDefault(shard, view.LeaderOf[shard]) != view.LeaderOf[shard])
            {
                return true;
            }
        }

        throw new DrillFailedException($"shard {shard} did not change its leader within {ChangePatience.TotalSeconds:0} s");
    }

    // Together, the silos of one datacenter have a replica of every shard.
    private static async Task<string[][]> ReadLogsAsync(DrillStage stage, int shards, IReadOnlyList<ToldStream> streams)
    {
        var datacenter = stage.System.FullDatacenters[0];
        var prefix = DrillSurroundings.PrefixOf(stage.StartedAt);
        var logs = new string[shards][];
        stage.Tell($"stopping the silos of {datacenter} to read their logs");
        await stage.InspectStoresAsync(datacenter, store =>
        {
            foreach (var name in store.ListReplicas())
            {
                if (ReplicaAddress.TryParse(name.Value, out var replica) && replica.Shard.Keyspace == "default")
                {
                    var beganAt = streams.Min(stream => stream.BegunAt[replica.Shard.Number]);
                    logs[replica.Shard.Number] = [.. LoggedChanges.Read(store, replica, prefix, beganAt)];
                }
            }
        });
        return Array.FindIndex(logs, static log => log is null) is >= 0 and var missing
            ? throw new DrillFailedException($"no silo of {datacenter} has a replica of shard {missing}")
            : logs;
    }
}
