using MultiDc.Comparison.Results;

namespace MultiDc.Comparison.Interfaces;

/// <summary>The operations per second of one turn.</summary>
internal sealed record MeasuredRate(Scenario Scenario, string System, double PerSecond);

/// <summary>A line for each scenario, with MultiDc's ratio to the fastest peer. The lowest ratio comes first.</summary>
internal static class InterfaceTable
{
    /// <param name="output">Gets Markdown.</param>
    /// <param name="rates">In the order of the rounds.</param>
    public static void Write(TextWriter output, IEnumerable<MeasuredRate> rates)
    {
        output.WriteLine("| Operation | Input | × peer | MultiDc, per second | Peer, per second | Fastest peer |");
        output.WriteLine("|---|---|--:|--:|--:|---|");
        foreach (var line in rates.GroupBy(static rate => rate.Scenario).Select(LineOf).OrderBy(static line => line.Ratio))
        {
            output.WriteLine(line.Text);
        }
    }

    private static Line LineOf(IGrouping<Scenario, MeasuredRate> turns)
    {
        var systems = turns.GroupBy(static turn => turn.System, static turn => turn.PerSecond)
            .Select(static system => new SystemRates(system.Key, [.. system])).OrderByDescending(static system => system.Median).ToList();
        var own = systems.Single(static system => system.Name == Load.MultiDc);
        systems.Remove(own);
        var fastest = systems[0];
        var ratio = own.Median / fastest.Median;
        double[] ofRounds = [.. own.Rounds.Zip(fastest.Rounds, static (ours, theirs) => ours / theirs)];
        var slower = string.Concat(systems.Skip(1).Select(static peer => $"; {peer.Name} has {Format(peer.Median)}"));
        return new(
            ratio,
            $"| {turns.Key.Operation} | {turns.Key.Input} | **{ratio:N2}** ({ofRounds.Min():N2} to {ofRounds.Max():N2}) "
            + $"| {Format(own.Median)} | {Format(fastest.Median)} | {fastest.Name}{slower} |");
    }

    private static string Format(double rate) => rate < 100 ? $"{rate:N1}" : $"{rate:N0}";

    private sealed record SystemRates(string Name, double[] Rounds)
    {
        public double Median { get; } = ComparedCell.MedianOf(Rounds);
    }

    private sealed record Line(double Ratio, string Text);
}
