using System.Globalization;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>What is sampled. The names are in the file of samples.</summary>
internal enum Measure
{
    MemoryMiB,
    LiveHeapMiB,
    DiskMiB,
    Handles,
    Threads,
    P50Ms,
    P99Ms,
    OperationsPerSecond,
}

/// <summary>One measurement: a line of <c>samples.csv</c>.</summary>
/// <param name="Seconds">The time since the start of the drill.</param>
/// <param name="Of">A silo, a database, or the clients of a datacenter.</param>
/// <param name="ProcessId">It changes with a restart. 0 for a disk, which a restart does not reset.</param>
/// <param name="Measure">What was measured.</param>
/// <param name="Value">The value.</param>
internal sealed record Sample(double Seconds, string Of, int ProcessId, Measure Measure, double Value)
{
    public const string Header = "format,seconds,of,processId,measure,value";
    public const double MiB = 1024 * 1024;

    public static IEnumerable<Sample> Read(string file) => File.ReadLines(file).Skip(1).Select(Parse);

    /// <exception cref="FormatException">The line is no sample of format 1.</exception>
    public static Sample Parse(string line) =>
        line.Split(',') is ["1", var seconds, var of, var id, var name, var value] && Enum.TryParse<Measure>(name, out var measure)
            ? new(ToNumber(seconds), of, (int)ToNumber(id), measure, ToNumber(value))
            : throw new FormatException($"'{line}' is no sample of format 1");

    public static string Describe(Measure measure) => measure switch
    {
        Measure.MemoryMiB => "resident memory (MiB)",
        Measure.LiveHeapMiB => "live heap (MiB)",
        Measure.DiskMiB => "disk (MiB)",
        Measure.Handles => "handles",
        Measure.Threads => "threads",
        Measure.P50Ms => "p50 latency (ms)",
        Measure.P99Ms => "p99 latency (ms)",
        _ => "served operations/s",
    };

    public string ToLine() => string.Create(CultureInfo.InvariantCulture, $"1,{Seconds:0.#},{Of},{ProcessId},{Measure},{Value:0.##}");

    private static double ToNumber(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
