using System.CommandLine;
using System.Globalization;
using MultiDc.Server.StateMachine;
using MultiDc.Trials.Drills.Watching;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Retrying;

/// <summary>The options of <c>multidc drill retry-storm</c>.</summary>
/// <param name="Increments">The number of increments over all datacenters.</param>
/// <param name="Lost">The share of answers that get lost.</param>
/// <param name="Seed">The seed of all random choices.</param>
internal sealed record StormOptions(int Increments, double Lost, ulong Seed);

/// <summary>
/// Workers in every datacenter increment a counter while its leader changes all the time. Then the drill checks the sum, and counts the
/// sessions in the stores of one datacenter.
/// </summary>
internal sealed class StormDrill() : Drill<StormOptions>(
    "retry-storm",
    "Increment a counter while responses are dropped, and check that each increment is applied once. Clients in every datacenter take part "
    + "while the leader keeps changing. The drill also checks how many sessions the shards retain.")
{
    private static readonly TimeSpan ChangePeriod = TimeSpan.FromSeconds(3);

    private readonly Option<int> increments = Number("--increments", "The number of increments.", 100_000, 1, 100_000_000);

    private readonly Option<double> lost = Number(
        "--lost", "The fraction of responses to drop, which makes clients retry their requests.", 0.3, 0, 0.9);

    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL);

    protected override IEnumerable<Option> Options => [increments, lost, seed];

    protected override StormOptions Read(ParseResult parsed) =>
        new(parsed.GetValue(increments), parsed.GetValue(lost), parsed.GetValue(seed));

    protected override async Task<DrillReport> PlayAsync(StormOptions options, DrillStage stage)
    {
        if (stage.System.Store == "postgres")
        {
            throw new DrillFailedException(
                "this drill counts sessions in the silos' data folders: use \"up --store rocksdb\"");
        }

        var (before, first) = (await stage.UntilWholeAsync(), stage.System.FullDatacenters[0]);
        var parts = stage.StartParts(StormPart.Name);
        var mover = stage.StartPart(first, ChurnPart.Name);
        stage.Observers = stage.System.FullDatacenters.ToDictionary(static datacenter => datacenter, _ => mover);
        string[] files = [.. parts.Select((_, i) => stage.FileOf($"{i}.sums"))];
        stage.Tell($"{options.Increments:n0} increments, of whose answers {options.Lost:p0} get lost");
        var beganAt = stage.Time.GetTimestamp();
        var adding = stage.AskAllAsync(parts, i => new IncrementOrder(
            ShareOf(options.Increments, i, parts.Count), before.Shards, options.Lost, options.Seed + (ulong)i, files[i]));
        await MoveLeaderAsync(stage, mover, before.Shards, adding);
        var told = await adding;
        var took = stage.Time.GetElapsedTime(beganAt);
        var after = await stage.UntilWholeAsync();
        var sum = await parts[0].AskAsync(new ReadCounterOrder(), stage.Stop);
        stage.Tell($"stopping the silos of {first} to count sessions");
        return new StormReport
        {
            Options = options,
            Took = took,
            Sum = sum,
            Answered = [.. files.SelectMany(File.ReadLines).Select(ToNumber)],
            Undecided = told.Sum(static result => result.Undecided),
            AnswersLost = told.Sum(static result => result.AnswersLost),
            Elections = after.Terms - before.Terms,
            Sessions = await CountSessionsAsync(stage, first),
        };
    }

    private static async Task MoveLeaderAsync(DrillStage stage, DrillProcess mover, int shards, Task over)
    {
        var shard = Pauses.ShardOf(StormPart.CounterOf(DrillSurroundings.PrefixOf(stage.StartedAt)), shards);
        for (var turn = 0; await Task.WhenAny(over, stage.WaitAsync(ChangePeriod)) != over; turn++)
        {
            var to = stage.System.FullDatacenters[turn % stage.System.FullDatacenters.Count];
            await mover.OrderAsync(new ChangeLeaderOrder(shard, to), stage.Stop);
        }
    }

    /// <summary>Counts the sessions of the shard that remembers most.</summary>
    private static async Task<int> CountSessionsAsync(DrillStage stage, string datacenter)
    {
        var most = 0;
        await stage.InspectStoresAsync(datacenter, store =>
        {
            foreach (var replica in store.ListReplicas().Select(store.Describe))
            {
                var sessions = 0;
                store.ReadState(replica, row => sessions += StoredContent.OfRow(row) is StoredSession ? 1 : 0);
                most = Math.Max(most, sessions);
            }
        });
        return most;
    }

    private static long ToNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
