using System.Text.Json;
using HdrHistogram;
using MultiDc.CommandLine.Output;

namespace MultiDc.Trials.Bench;

/// <summary>The result of a benchmark.</summary>
internal sealed class BenchReport
{
    private static readonly (string Name, double Percentile)[] Percentiles = [("p50", 50), ("p95", 95), ("p99", 99), ("p99.9", 99.9), ("max", 100)];

    public required string Target { get; init; }

    public required BenchOptions Options { get; init; }

    public required MeasuredOperations Measured { get; init; }

    /// <summary>For an open loop: the number of operations that did not start in time, because all clients were busy.</summary>
    public required long NotBegun { get; init; }

    /// <summary>The resources of all server processes together. Null if they do not report them, or if processes have changed.</summary>
    public required ResourceUse? Servers { get; init; }

    public required ResourceUse Client { get; init; }

    public double OperationsPerSecond => Measured.DoneWithin / Options.Duration.TotalSeconds;

    /// <summary>True if any operation has succeeded.</summary>
    public bool IsMeasured => Measured.DoneWithin > 0;

    public void Write(TextWriter output)
    {
        output.WriteLine($"workload     {Options.Workload.Name} on {Target}: {Options.Clients:n0} clients, {LoopText}, "
            + $"{Options.Keys:n0} keys {Name(Options.Distribution)}, "
            + (Options.Workload.Other == OperationKind.Transfer ? "" : $"values of {Options.ValueBytes:n0} bytes, ")
            + $"{Options.WarmUp.TotalSeconds:0.###} s warm-up, {Options.Duration.TotalSeconds:0.###} s measured, seed {Options.Seed}");
        output.WriteLine($"throughput   {OperationsPerSecond:n0} operations/s; {Measured.DoneWithin:n0} done");
        output.WriteLine($"latency      {LatencyText(Measured.AllLatencies)}");
        if (Measured.Latencies.Count > 1)
        {
            foreach (var (kind, latencies) in Measured.Latencies)
            {
                output.WriteLine($"             {Name(kind)}, {latencies.TotalCount:n0}: {LatencyText(latencies)}");
            }
        }

        var failed = Measured.Failures.Select(static failure => $"{failure.Value:n0} {failure.Key}")
            .Concat(Measured.Unfinished > 0 ? [$"{Measured.Unfinished:n0} unfinished"] : [])
            .Concat(NotBegun > 0 ? [$"{NotBegun:n0} not begun, since all clients were busy: the rate was not kept"] : []);
        output.WriteLine($"failures     {(string.Join(", ", failed) is { Length: > 0 } text ? text : "none")}");
        if (Options.Rate is not null)
        {
            output.WriteLine($"begun late   p50 {Measured.Lateness.MillisecondsAt(50):0.000} ms, "
                + $"p99 {Measured.Lateness.MillisecondsAt(99):0.000} ms: part of the latencies above");
        }

        output.WriteLine(Servers is null
            ? "servers      did not tell what they used, or were not the same processes all the time"
            : $"servers      {UseText(Servers)}");
        output.WriteLine($"client       {UseText(Client)}");
    }

    public void WriteJson(TextWriter output) => JsonLine.Write(output, new
    {
        Target,
        Workload = Options.Workload.Name,
        Loop = Options.Rate is null ? "closed" : "open",
        Options.Clients,
        Options.Rate,
        Options.Keys,
        Distribution = Name(Options.Distribution),
        Options.ValueBytes,
        WarmUpSeconds = Options.WarmUp.TotalSeconds,
        Seconds = Options.Duration.TotalSeconds,
        Options.Seed,
        Done = Measured.DoneWithin,
        OperationsPerSecond = Math.Round(OperationsPerSecond, 1),
        LatencyMs = PercentilesOf(Measured.AllLatencies),
        Operations = Measured.Latencies.ToDictionary(
            static kind => Name(kind.Key),
            static kind => new { Count = kind.Value.TotalCount, LatencyMs = PercentilesOf(kind.Value) }),
        Measured.Failures,
        Measured.Unfinished,
        NotBegun,
        BegunLateMs = PercentilesOf(Measured.Lateness),
        Servers = JsonLine.OrNull(Servers is null ? null : FiguresOf(Servers)),
        Client = FiguresOf(Client),
    });

    private string LoopText => Options.Rate is { } rate ? $"open loop of {rate:n0} operations/s" : "closed loop";

    private static string Name<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    private static string LatencyText(LongHistogram latencies) => latencies.TotalCount == 0
        ? "of nothing"
        : string.Join(", ", Percentiles.Select(each => $"{each.Name} {latencies.MillisecondsAt(each.Percentile):0.000} ms"));

    private static Dictionary<string, double> PercentilesOf(LongHistogram latencies) =>
        Percentiles.ToDictionary(static each => each.Name, each => Math.Round(latencies.MillisecondsAt(each.Percentile), 4));

    private string UseText(ResourceUse use)
    {
        var cores = use.ProcessorTime / Options.Duration;
        var parts = new List<string>
        {
            $"{use.Processes} process{(use.Processes == 1 ? "" : "es")}",
            $"{cores:0.00} cores",
            $"{Micros(use) ?? double.NaN:0.0} µs of processor time per operation",
        };
        Add(use.AllocatedBytes, "bytes allocated");
        Add(use.DiskBytes, "bytes to disk");
        Add(use.Flushes, "flushes");
        return string.Join(", ", parts);

        void Add(long? total, string what)
        {
            if (PerOperation(total) is { } each)
            {
                parts.Add($"{each.ToString(each < 10 ? "0.000" : "n0")} {what} per operation");
            }
        }
    }

    private object FiguresOf(ResourceUse use)
    {
        return new
        {
            use.Processes,
            Cores = Math.Round(use.ProcessorTime / Options.Duration, 3),
            ProcessorMicrosPerOperation = Figure(Micros(use)),
            AllocatedBytesPerOperation = Figure(PerOperation(use.AllocatedBytes)),
            DiskBytesPerOperation = Figure(PerOperation(use.DiskBytes)),
            FlushesPerOperation = Figure(PerOperation(use.Flushes)),
        };

        static object Figure(double? value) => JsonLine.OrNull(value is { } number ? Math.Round(number, 4) : null);
    }

    private double? Micros(ResourceUse use) => IsMeasured ? use.ProcessorTime.TotalMicroseconds / Measured.DoneWithin : null;

    private double? PerOperation(long? total) => IsMeasured ? (double?)total / Measured.DoneWithin : null;
}
