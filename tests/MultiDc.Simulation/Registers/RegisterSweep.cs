namespace MultiDc.Simulation.Registers;

/// <summary>What a range of seeds has shown.</summary>
/// <param name="Seeds">How many have run.</param>
/// <param name="Failures">The runs with a violation.</param>
/// <param name="Counts">How often each event has happened in all.</param>
internal sealed record RegisterSweep(int Seeds, IReadOnlyList<RegisterResult> Failures, IReadOnlyDictionary<RegisterEvent, long> Counts)
{
    public static RegisterSweep Go(ulong first, int seeds, int maxFailures)
    {
        var (done, failures) = (0, new List<RegisterResult>());
        var counts = Enum.GetValues<RegisterEvent>().ToDictionary(static kind => kind, static _ => 0L);
        for (; done < seeds && failures.Count < maxFailures; done++)
        {
            var result = RegisterRun.Go(first + (ulong)done);
            for (var kind = 0; kind < result.Counts.Length; kind++)
            {
                counts[(RegisterEvent)kind] += result.Counts[kind];
            }

            if (result.Violation is not null)
            {
                failures.Add(result);
            }
        }

        return new(done, failures, counts);
    }

    public override string ToString() => string.Join('\n', [
        .. Failures.Select(static failure => failure.DescribeViolation()),
        $"{Seeds} seeds, {Failures.Count} with a violation",
        .. Counts.Select(static count => $"{count.Value,10} {count.Key}")]);
}
