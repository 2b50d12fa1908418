using static System.FormattableString;

namespace MultiDc.Comparison.Latency;

/// <summary>Each datacenter's percentiles as a Markdown table. Turns are pooled, because one has too few operations for a p99.</summary>
internal static class LatencyTable
{
    private static readonly int[] Percentiles = [50, 99];

    public static void Write(TextWriter output, IReadOnlyList<LatencyTurn> turns)
    {
        var datacenters = turns.Select(static turn => turn.Datacenter).Distinct().Order(StringComparer.Ordinal);
        var columns = Percentiles.SelectMany(percentile => datacenters.Select(datacenter => (datacenter, percentile))).ToArray();
        var heads = columns.Select(static column => $"{column.datacenter} p{column.percentile} ms");
        output.WriteLine($"| workload | system | {string.Join(" | ", heads)} | operations | failures |");
        output.WriteLine($"|{string.Concat(Enumerable.Repeat("---|", columns.Length + 4))}");
        foreach (var workload in turns.GroupBy(static turn => turn.Workload))
        {
            // In this order, the baseline is etcd, or else MultiDc with its defaults.
            var systems = workload.GroupBy(static turn => turn.System).OrderBy(static each => each.Key, StringComparer.Ordinal).ToArray();
            foreach (var system in systems)
            {
                var figures = columns.Select(column => Describe(
                    PercentileOf(system, column.datacenter, column.percentile),
                    system == systems[0] ? null : PercentileOf(systems[0], column.datacenter, column.percentile)));
                output.WriteLine($"| {workload.Key} | {system.Key} | {string.Join(" | ", figures)} "
                    + $"| {system.Sum(static turn => turn.Milliseconds.Length)} | {system.Sum(static turn => turn.Failures)} |");
            }
        }
    }

    private static double? PercentileOf(IEnumerable<LatencyTurn> turns, string datacenter, int percentile)
    {
        var sorted = turns.Where(turn => turn.Datacenter == datacenter).SelectMany(static turn => turn.Milliseconds).Order().ToArray();
        return sorted.Length == 0 ? null : sorted[((sorted.Length * percentile) - 1) / 100];
    }

    private static string Describe(double? figure, double? baseline)
    {
        if (figure is null)
        {
            return "–";
        }

        // Calls that stay in the process take microseconds.
        var milliseconds = figure < 1 ? Invariant($"{figure:0.000}") : Invariant($"{figure:0.0}");
        return baseline is null ? milliseconds : Invariant($"{milliseconds} **×{figure / baseline:0.00}**");
    }
}
