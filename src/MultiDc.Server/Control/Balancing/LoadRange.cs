namespace MultiDc.Server.Control.Balancing;

/// <summary>How many replicas a silo should have.</summary>
/// <param name="Share">Its fair share.</param>
/// <param name="Least">With fewer, it needs more.</param>
/// <param name="Most">With more, it has too many.</param>
/// <param name="MayTake">True if replicas may move to it.</param>
internal readonly record struct LoadRange(double Share, int Least, int Most, bool MayTake)
{
    private const int TolerancePercent = 15;

    /// <summary>
    /// Shares the replicas by weight. A silo holds at most one replica of a shard, so a heavy silo may not be able to hold its share. Then
    /// it has as many as it can, and the others share the rest by weight.
    /// </summary>
    /// <param name="weights">The weight of each silo.</param>
    /// <param name="replicas">The number of replicas of each shard. None has more than there are silos.</param>
    public static LoadRange[] ByWeight(IReadOnlyList<int> weights, IReadOnlyCollection<int> replicas)
    {
        var ranges = new LoadRange[weights.Count];
        var shardsWithMore = Enumerable.Range(0, weights.Count).Select(silos => (long)replicas.Count(count => count > silos)).ToArray();
        var heaviestFirst = Enumerable.Range(0, weights.Count).OrderByDescending(silo => weights[silo]).ToArray();
        for (var first = 0; first < heaviestFirst.Length;)
        {
            // Fill all silos at the same rate until some of them, always the heaviest, can hold no more.
            var (end, seats, weight) = (0, 0L, 1L);
            var (seatsSoFar, weightSoFar) = (0L, 0L);
            for (var next = first; next < heaviestFirst.Length; next++)
            {
                seatsSoFar += shardsWithMore[next];
                weightSoFar += weights[heaviestFirst[next]];
                if (end == 0 || seatsSoFar * weight <= seats * weightSoFar)
                {
                    (end, seats, weight) = (next + 1, seatsSoFar, weightSoFar);
                }
            }

            for (; first < end; first++)
            {
                ranges[heaviestFirst[first]] = Around(weights[heaviestFirst[first]] * seats, weight);
            }
        }

        return ranges;
    }

    // Whole numbers, so that no rounding error moves a replica.
    private static LoadRange Around(long seats, long parts) => new(
        (double)seats / parts,
        (int)Math.Min(seats / parts, Up(seats * (100 - TolerancePercent), parts * 100)),
        (int)Math.Max(Up(seats, parts), seats * (100 + TolerancePercent) / (parts * 100)),
        MayTake: true);

    private static long Up(long dividend, long divisor) => (dividend + divisor - 1) / divisor;
}
