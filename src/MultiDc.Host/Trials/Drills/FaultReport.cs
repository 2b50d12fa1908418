using System.Text.Json;
using MultiDc.Linearizability;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills;

/// <summary>The result of a drill with faults: the figures that an operator needs after an outage, and the verdict on the data.</summary>
internal sealed class FaultReport : DrillReport
{
    /// <summary>Pauses within this time after healing count as its consequences.</summary>
    private const long HealingNanoseconds = 10_000_000_000;

    /// <summary>Operations within this time before the first fault show what is usual.</summary>
    private const long UsualNanoseconds = 10_000_000_000;

    private readonly Lazy<Judgement> judgement;
    private readonly Lazy<FaultFigures[]> figures;

    public FaultReport()
    {
        judgement = new(Judge);
        figures = new(Measure);
    }

    public required DrillKind Kind { get; init; }

    /// <summary>True if the load was on registers. They count as one shard, which has no leader, no elections and no stale reads.</summary>
    public bool HasRegisters { get; init; }

    public required IReadOnlyList<string> Datacenters { get; init; }

    public required IReadOnlyList<Operation> History { get; init; }

    /// <summary>The reads that may be stale, by the clients' datacenter.</summary>
    public required IReadOnlyDictionary<string, StaleReads> StaleReads { get; init; }

    /// <summary>The start of the final reads.</summary>
    public required long ReadFrom { get; init; }

    public required IReadOnlyList<MadeFault> Faults { get; init; }

    /// <summary>Silos that ended themselves without a fault, and were started again.</summary>
    public required IReadOnlyList<string> Restarted { get; init; }

    /// <summary>Silos that had lost their data and were refilled.</summary>
    public required IReadOnlyList<Refill> Refills { get; init; }

    public required int Shards { get; init; }

    /// <summary>The number of elections over all shards.</summary>
    public required ulong Elections { get; init; }

    /// <summary>The datacenter of each shard's leader at the end.</summary>
    public required IReadOnlyDictionary<int, string> LeaderOf { get; init; }

    /// <summary>The greatest time by which an answer came after its time limit.</summary>
    public required TimeSpan LongestOverrun { get; init; }

    public required IReadOnlyDictionary<string, double> NearestRoundTripMs { get; init; }

    public override bool IsKept => judgement.Value.IsKept;

    protected override string Verdict => judgement.Value.InAWord(IsKept);

    protected override IEnumerable<string> Describe() =>
    [
        .. figures.Value.Select(static fault =>
            $"fault        {fault.What}: writes paused {Seconds(fault.WritePause)}, reads {Seconds(fault.ReadPause)}; "
            + $"after healing writes {Seconds(fault.HealingWritePause)}, reads {Seconds(fault.HealingReadPause)}"),
        .. HasRegisters ? DescribeRegisters() : DescribeShards(),
        .. DescribeRestarted(Restarted),
        .. Refills.Select(static refill =>
            $"refill       {refill.Silo}: {refill.Shards.Count} replicas, {refill.Refused} of them seen without a vote first, "
            + $"ran and had caught up {Seconds(refill.Length)} after it served"),
        .. Datacenters.SelectMany(DescribePuts),
        $"history      {History.Count:n0} operations: {Judgement.Count(History)}",
        $"deadlines    the latest answer came {LongestOverrun.TotalMilliseconds:0} ms after its deadline",
        .. judgement.Value.Describe(),
    ];

    protected override object ToJson() => new
    {
        Drill = JsonNamingPolicy.KebabCaseLower.ConvertName(Kind.ToString()),
        Kept = IsKept,
        Linearizable = judgement.Value.Verdict.GetType().Name,
        KeysThatLostWrites = judgement.Value.Durability.Lost.Count,
        Faults = figures.Value.Select(static fault => new
        {
            fault.What,
            WritePausesOfEachShardSeconds = fault.WritePauses.Select(Rounded),
            WritePauseSeconds = Rounded(fault.WritePause),
            ReadPauseSeconds = Rounded(fault.ReadPause),
            StaleReadPauseSeconds = Rounded(fault.StaleReadPause),
            StaleReads = fault.StaleReadsServed,
            StaleReadsByOwnReplicas = fault.StaleReadsServedAtHome,
            HealingWritePauseSeconds = Rounded(fault.HealingWritePause),
            HealingReadPauseSeconds = Rounded(fault.HealingReadPause),
            Elsewhere = fault.Elsewhere?.ToJson(),
            ElsewhereWhileHealing = fault.ElsewhereWhileHealing?.ToJson(),
        }),
        BeforeFaults = BeforeFaults()?.ToJson(),
        Elections,
        Restarted,
        Refills = Refills.Select(static refill => new
        {
            refill.Silo,
            Replicas = refill.Shards.Count,
            refill.Refused,
            Seconds = Rounded(refill.Length),
        }),
        Ok = Count(OperationResult.Ok),
        Fail = Count(OperationResult.Fail),
        Unknown = Count(OperationResult.Unknown),
        LongestOverrunSeconds = Rounded(LongestOverrun),
        PutP50Ms = Datacenters.Select(datacenter => (Datacenter: datacenter, Latencies: PutLatenciesMs(datacenter)))
            .Where(static puts => puts.Latencies.Length > 0)
            .ToDictionary(static puts => puts.Datacenter, static puts => Math.Round(puts.Latencies[puts.Latencies.Length / 2], 2)),
    };

    private IEnumerable<string> DescribeShards() =>
        [.. figures.Value.Length == 0 ? [] : DescribeObjectives(figures.Value), $"elections    {Elections} over {Shards} shards"];

    private IEnumerable<string> DescribeRegisters() =>
    [
        $"registers    operations of all clients before the first fault: {BeforeFaults()?.Describe()}",
        .. figures.Value.SelectMany(static fault => new[]
        {
            $"elsewhere    {fault.What}: {fault.Elsewhere?.Describe()}",
            $"             while it heals: {fault.ElsewhereWhileHealing?.Describe()}",
        }),
    ];

    private OperationTimes? BeforeFaults() => HasRegisters && Faults is [var first, ..]
        ? OperationTimes.Of(History, without: -1, first.BeganAt - UsualNanoseconds, first.BeganAt) : null;

    /// <summary>Describes how long the shards were not available: the recovery time objective.</summary>
    private static IEnumerable<string> DescribeObjectives(FaultFigures[] all)
    {
        var (writes, reads) = (all.SelectMany(static f => f.WritePauses), all.SelectMany(static f => f.ReadPauses));
        return
        [
            $"RTO          of a shard that was hit: writes {Ranks(writes)}; "
                + $"linearizable reads {Ranks(reads)}, over {writes.Count()} pauses",
            $"             of the last shard of each fault: writes {Ranks(all.Select(static f => f.WritePause))}; "
                + $"linearizable reads {Ranks(all.Select(static f => f.ReadPause))}, over {all.Length} faults",
            $"stale reads  in the datacenter that was hit: paused {Ranks(all.Select(static f => f.StaleReadPause))}; "
                + $"{all.Sum(static f => f.StaleReadsServed):n0} served during the faults, "
                + $"{all.Sum(static f => f.StaleReadsServedAtHome):n0} of them by its own replicas",
            $"healing      of the worst of all shards: writes {Ranks(all.Select(static f => f.HealingWritePause))}",
        ];
    }

    private IEnumerable<string> DescribePuts(string datacenter)
    {
        if (PutLatenciesMs(datacenter) is { Length: > 0 } latencies)
        {
            var nearest = NearestRoundTripMs.TryGetValue(datacenter, out var ms)
                ? $"; the round trip to the nearest other datacenter is {ms:0.#} ms"
                : "";
            yield return $"puts         {datacenter}, which leads: p50 {latencies[latencies.Length / 2]:0.0} ms, "
                + $"p99 {latencies[latencies.Length * 99 / 100]:0.0} ms of {latencies.Length:n0}{nearest}";
        }
    }

    private int Count(OperationResult result) => History.Count(operation => operation.Result == result);

    private Judgement Judge() => Judgement.Of(History, ReadFrom);

    private FaultFigures[] Measure()
    {
        var (writes, reads) = (Pauses.OfWrites(History, Shards), Pauses.OfReads(History, Shards));
        var all = Enumerable.Range(0, Shards).ToArray();
        return [.. Faults.Select(fault =>
        {
            // Stop at the next fault, so that its consequences do not count here.
            var next = Faults.Select(static other => other.BeganAt).Where(began => began >= fault.HealedAt).DefaultIfEmpty(ReadFrom).Min();
            var healed = Math.Min(fault.HealedAt + HealingNanoseconds, Math.Min(next, ReadFrom));

            // A witness has no clients.
            var stale = StaleReads.GetValueOrDefault(fault.Datacenter);
            var (served, servedAtHome) = stale?.CountBetween(fault.BeganAt, fault.HealedAt) ?? default;
            var hit = Datacenters.ToList().IndexOf(fault.Datacenter);
            return new FaultFigures(
                fault.What,
                writes.OfEach(fault.Shards, fault.BeganAt, fault.HealedAt),
                reads.OfEach(fault.Shards, fault.BeganAt, fault.HealedAt),
                writes.Longest(all, fault.HealedAt, healed),
                reads.Longest(all, fault.HealedAt, healed),
                stale?.LongestPause(fault.BeganAt, fault.HealedAt) ?? TimeSpan.Zero,
                served,
                servedAtHome,
                HasRegisters ? OperationTimes.Of(History, hit, fault.BeganAt, fault.HealingFrom) : null,
                HasRegisters ? OperationTimes.Of(History, hit, fault.HealingFrom, healed) : null);
        })];
    }

    /// <summary>The latencies of puts from the datacenter's own clients to shards that it led, while there was no fault.</summary>
    private double[] PutLatenciesMs(string datacenter)
    {
        var number = Datacenters.ToList().IndexOf(datacenter);
        return [.. History
            .Where(o => o is { Kind: OperationKind.Put, Result: OperationResult.Ok } && LoadPart.NumberOf(o.Client) == number)
            .Where(o => !Faults.Any(f => o.Start < f.HealedAt + HealingNanoseconds && o.End > f.BeganAt))
            .Where(o => LeaderOf.GetValueOrDefault(Pauses.ShardOf(o.Key, Shards)) == datacenter)
            .Select(static o => (o.End!.Value - o.Start) / 1e6)
            .Order()];
    }

    private static string Ranks(IEnumerable<TimeSpan> pauses) =>
        $"p50 {Seconds(Pauses.Percentile(pauses, 50))}, p99 {Seconds(Pauses.Percentile(pauses, 99))}";

    private sealed record FaultFigures(
        string What,
        TimeSpan[] WritePauses,
        TimeSpan[] ReadPauses,
        TimeSpan HealingWritePause,
        TimeSpan HealingReadPause,
        TimeSpan StaleReadPause,
        int StaleReadsServed,
        int StaleReadsServedAtHome,
        OperationTimes? Elsewhere,
        OperationTimes? ElsewhereWhileHealing)
    {
        public TimeSpan WritePause => WritePauses.DefaultIfEmpty(TimeSpan.Zero).Max();

        public TimeSpan ReadPause => ReadPauses.DefaultIfEmpty(TimeSpan.Zero).Max();
    }
}
