namespace MultiDc.Simulation.Transactions;

/// <summary>What a range of seeds has shown.</summary>
/// <param name="Seeds">How many have run.</param>
/// <param name="Failures">The runs with a violation of a check that must hold in every seed.</param>
/// <param name="Misses">The runs that have only missed a bound.</param>
/// <param name="Counts">How often each event has happened in all.</param>
internal sealed record TransactionSweep(
    int Seeds, IReadOnlyList<TransactionRunResult> Failures, IReadOnlyList<TransactionRunResult> Misses, TransactionCounts Counts)
{
    public bool HasPassed => Failures.Count == 0 && Misses.Count <= MissAllowance.For(Seeds);

    public static TransactionSweep Go(Func<ulong, TextWriter?, TransactionRunResult> run, ulong first, int seeds, int maxFailures)
    {
        List<TransactionRunResult> failures = [];
        List<TransactionRunResult> misses = [];
        var counts = new TransactionCounts();
        var done = 0;
        for (; done < seeds && failures.Count < maxFailures; done++)
        {
            var result = run(first + (ulong)done, null);
            counts.Add(result.Counts);
            if (result.IsMiss)
            {
                misses.Add(result);
            }
            else if (result.Violation is not null)
            {
                failures.Add(result);
            }
        }

        return new(done, failures, misses, counts);
    }

    public override string ToString() => string.Join('\n', [
        .. Failures.Select(static failure => failure.DescribeViolation()),
        $"{Seeds} seeds, {Failures.Count} with a violation"
            + (Misses.Count == 0 ? "" : $", {Misses.Count} with a missed bound ({MissAllowance.For(Seeds)} allowed)"),
        .. Misses.Select(static miss => $"missed in seed {miss.Seed}: {miss.Violation?.Message} ({miss.Plan})"),
        .. Counts.All.Select(static one => $"{one.Count,10} {one.Name}")]);
}
