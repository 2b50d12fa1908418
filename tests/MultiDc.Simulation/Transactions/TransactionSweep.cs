namespace MultiDc.Simulation.Transactions;

/// <summary>What a range of seeds has shown.</summary>
/// <param name="Seeds">How many have run.</param>
/// <param name="Failures">The runs with a violation.</param>
/// <param name="Counts">How often each event has happened in all.</param>
internal sealed record TransactionSweep(int Seeds, IReadOnlyList<TransactionRunResult> Failures, TransactionCounts Counts)
{
    public static TransactionSweep Go(Func<ulong, TextWriter?, TransactionRunResult> run, ulong first, int seeds, int maxFailures)
    {
        var (done, failures, counts) = (0, new List<TransactionRunResult>(), new TransactionCounts());
        for (; done < seeds && failures.Count < maxFailures; done++)
        {
            var result = run(first + (ulong)done, null);
            counts.Add(result.Counts);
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
        .. Counts.All.Select(static one => $"{one.Count,10} {one.Name}")]);
}
