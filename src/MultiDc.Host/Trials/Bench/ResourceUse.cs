namespace MultiDc.Trials.Bench;

/// <summary>The resources that several processes have used between two moments. Null: not all of them reported it.</summary>
internal sealed record ResourceUse(int Processes, TimeSpan ProcessorTime, long? AllocatedBytes, long? DiskBytes, long? Flushes)
{
    /// <summary>Returns null if the processes have changed, or if none reports its resources.</summary>
    public static ResourceUse? Between(IReadOnlyList<ServerUsage> before, IReadOnlyList<ServerUsage> after)
    {
        var (first, last) = (before.DistinctBy(static usage => usage.Process).ToDictionary(static usage => usage.Process), after.DistinctBy(static usage => usage.Process).ToArray());
        return first.Count == 0 || first.Count != last.Length || !last.All(usage => first.ContainsKey(usage.Process))
            ? null
            : new(
                last.Length,
                last.Aggregate(TimeSpan.Zero, (sum, usage) => sum + usage.ProcessorTime - first[usage.Process].ProcessorTime),
                Sum(static usage => usage.AllocatedBytes),
                Sum(static usage => usage.DiskBytes),
                Sum(static usage => usage.Flushes));

        // The sum is null if one of its terms is. Enumerable.Sum would ignore that term.
        long? Sum(Func<ServerUsage, long?> of) => last.Aggregate((long?)0, (sum, usage) => sum + (of(usage) - of(first[usage.Process])));
    }
}
