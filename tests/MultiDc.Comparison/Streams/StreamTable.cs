namespace MultiDc.Comparison.Streams;

/// <summary>Prints results as Markdown. Rates and processor times are medians of the turns; percentiles are of all their events.</summary>
internal static class StreamTable
{
    public const string Header = """
        | workload | system | events/s (range) | p50 ms | p99 ms | application µs/event | store µs/event | events | missing | duplicates |
        |---|---|--:|--:|--:|--:|--:|--:|--:|--:|
        """;

    public static void Write(TextWriter output, IReadOnlyList<StreamResult> results)
    {
        output.WriteLine(Header);
        foreach (var turns in results.GroupBy(static turn => turn.Workload).SelectMany(static all => all.GroupBy(turn => turn.System)))
        {
            output.WriteLine(FormatRow([.. turns]));
        }

        output.WriteLine();
        var own = results.Where(static turn => turn.System == StreamProviders.MultiDc).ToLookup(static turn => turn.Workload);
        if (own.Contains("latency") && own.Contains("put"))
        {
            output.WriteLine($"- multidc: latency minus put, at p50: {Latency(own["latency"], 0.5) - Latency(own["put"], 0.5):F2} ms");
        }

        WriteRatio("many-streams", "state-writes");
        WriteRatio("stuck", "many-streams");

        void WriteRatio(string workload, string baseline)
        {
            if (own.Contains(workload) && own.Contains(baseline))
            {
                var ratio = Median(own[workload].Zip(own[baseline], static (turn, other) => turn.Rate / other.Rate));
                output.WriteLine($"- multidc: rate of {workload} against {baseline}, median of the rounds: {ratio:P0}");
            }
        }
    }

    public static string FormatRow(IReadOnlyList<StreamResult> turns)
    {
        double[] rates = [.. turns.Select(static turn => turn.Rate)];
        string[] cells =
        [
            turns[0].Workload,
            turns[0].System,
            turns.Count == 1 ? $"{rates[0]:N0}" : $"{Median(rates):N0} ({rates.Min():N0} to {rates.Max():N0})",
            $"{Latency(turns, 0.5):F2}",
            $"{Latency(turns, 0.99):F2}",
            $"{Median(turns.Select(static turn => turn.ApplicationTime.TotalMicroseconds / turn.Milliseconds.Length)):N0}",
            $"{Median(turns.Select(static turn => turn.StoreTime.TotalMicroseconds / turn.Milliseconds.Length)):N0}",
            $"{turns.Sum(static turn => turn.Milliseconds.Length):N0}",
            $"{turns.Sum(static turn => turn.Missing):N0}",
            $"{turns.Sum(static turn => turn.Duplicates):N0}",
        ];
        return $"| {string.Join(" | ", cells)} |";
    }

    private static double Latency(IEnumerable<StreamResult> turns, double share) =>
        Percentile(turns.SelectMany(static turn => turn.Milliseconds), share);

    private static double Median(IEnumerable<double> values) => Percentile(values, 0.5);

    private static double Percentile(IEnumerable<double> values, double share)
    {
        double[] sorted = [.. values.Order()];
        if (sorted.Length == 0)
        {
            return double.NaN;
        }

        var rank = share * (sorted.Length - 1);
        return double.Lerp(sorted[(int)rank], sorted[(int)Math.Ceiling(rank)], rank % 1);
    }
}
