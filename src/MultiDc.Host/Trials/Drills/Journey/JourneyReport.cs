using MultiDc.Linearizability;
using MultiDc.Trials.Drills.Checks;
using MultiDc.Trials.Drills.Watching;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>A stage of the journey. Times are in nanoseconds since the start of the drill.</summary>
/// <param name="What">What changed.</param>
/// <param name="BeganAt">The time before the first command.</param>
/// <param name="EndedAt">The time when everything had moved.</param>
internal sealed record JourneyStage(string What, long BeganAt, long EndedAt);

/// <summary>The result of the journey.</summary>
internal sealed class JourneyReport : DrillReport
{
    private readonly Lazy<Judgement> judgement;
    private readonly Lazy<StreamComparison> comparison;
    private readonly Lazy<IReadOnlyList<string>> problems;

    public JourneyReport()
    {
        judgement = new(Judge);
        comparison = new(Compare);
        problems = new(FindProblems);
    }

    public required IReadOnlyList<JourneyStage> Stages { get; init; }

    /// <summary>The operations of all clients.</summary>
    public required IReadOnlyList<Operation> History { get; init; }

    /// <summary>The start of the final reads.</summary>
    public required long ReadFrom { get; init; }

    /// <summary>What the processes have seen.</summary>
    public required IReadOnlyList<JourneyNotes> Notes { get; init; }

    public override bool IsKept => judgement.Value.IsKept && Problems().Count == 0;

    protected override int MostProblemsShown => 10;

    protected override string Verdict => Problems().Count > 0 ? "VIOLATION" : judgement.Value.InAWord(IsKept);

    private IEnumerable<Holding> Holdings => Notes.SelectMany(static notes => notes.Holdings);

    private IEnumerable<ToldStream> Streams => Notes.SelectMany(static notes => notes.Streams);

    public override IReadOnlyList<string> Problems() => problems.Value;

    protected override IEnumerable<string> Describe() =>
    [
        .. Measure().Select(static stage =>
            $"stage        {stage.What}: {Seconds(stage.Length)}; writes to a shard paused at most {Seconds(stage.WritePause)}, "
            + $"reads {Seconds(stage.ReadPause)}"),
        $"history      {History.Count:n0} operations: {Judgement.Count(History)}",
        .. judgement.Value.Describe(),
        $"watches      {Streams.Count()} watchers were told {comparison.Value.Compared:n0} changes, and resumed "
            + $"{Streams.Sum(static stream => stream.Resumed)} times",
        $"locks        one lock was taken {Holdings.Count():n0} times by "
            + $"{Holdings.DistinctBy(static holding => holding.Holder).Count()} processes",
    ];

    protected override object ToJson() => new
    {
        Drill = JourneyDrill.Name,
        Kept = IsKept,
        Linearizable = judgement.Value.Verdict.GetType().Name,
        KeysThatLostWrites = judgement.Value.Durability.Lost.Count,
        Stages = Measure().Select(static stage => new
        {
            stage.What,
            Seconds = Rounded(stage.Length),
            WritePauseSeconds = Rounded(stage.WritePause),
            ReadPauseSeconds = Rounded(stage.ReadPause),
        }),
        Ok = Count(OperationResult.Ok),
        Fail = Count(OperationResult.Fail),
        Unknown = Count(OperationResult.Unknown),
        WatchedChanges = comparison.Value.Compared,
        LocksTaken = Holdings.Count(),
        Problems = Problems(),
    };

    private Judgement Judge() => Judgement.Of(History, ReadFrom);

    private StreamComparison Compare() => StreamComparison.WithWrites(Streams, [.. Notes.SelectMany(static notes => notes.Writes)]);

    private IReadOnlyList<string> FindProblems() => [.. comparison.Value.Differences, .. LockCheck.FindOverlaps(Holdings)];

    private int Count(OperationResult result) => History.Count(operation => operation.Result == result);

    private IEnumerable<(string What, TimeSpan Length, TimeSpan WritePause, TimeSpan ReadPause)> Measure()
    {
        var (writes, reads) = (Pauses.OfWrites(History, JourneyPart.Shards), Pauses.OfReads(History, JourneyPart.Shards));
        var all = Enumerable.Range(0, JourneyPart.Shards).ToArray();
        return Stages.Select(stage => (
            stage.What,
            TimeSpan.FromMicroseconds((stage.EndedAt - stage.BeganAt) / 1_000),
            writes.Longest(all, stage.BeganAt, stage.EndedAt),
            reads.Longest(all, stage.BeganAt, stage.EndedAt)));
    }
}
