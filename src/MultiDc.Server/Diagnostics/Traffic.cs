using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>What leaders have answered between two reports.</summary>
/// <param name="ReadsPerSecond">Reads each second.</param>
/// <param name="WritesPerSecond">Writes each second.</param>
/// <param name="ReadP50">The median duration of reads in milliseconds. Null if there were none.</param>
/// <param name="ReadP99">The duration in milliseconds that 99 % of reads did not exceed.</param>
/// <param name="WriteP50">The median duration of writes.</param>
/// <param name="WriteP99">The duration that 99 % of writes did not exceed.</param>
internal sealed record Traffic(
    double ReadsPerSecond, double WritesPerSecond, double? ReadP50, double? ReadP99, double? WriteP50, double? WriteP99)
{
    /// <summary>
    /// Compares the counts of silos with earlier ones. A silo that has restarted meanwhile counts from zero. One that was not there does
    /// not count yet.
    /// </summary>
    /// <param name="earlier">The earlier reports, with the datacenters of the silos: these may use the same names.</param>
    /// <param name="later">The later ones.</param>
    /// <param name="time">The time between them.</param>
    public static Traffic Between(
        IEnumerable<(DatacenterId Datacenter, SiloReport Silo)> earlier, IEnumerable<(DatacenterId Datacenter, SiloReport Silo)> later,
        TimeSpan time)
    {
        var before = new Dictionary<(DatacenterId, string), SiloReport>();
        foreach (var (datacenter, silo) in earlier)
        {
            // A silo that has just died can still be listed, beside the new process with its name.
            before[(datacenter, silo.Name)] = silo;
        }

        var (reads, writes) = (new long[DurationBuckets.Seconds.Length + 1], new long[DurationBuckets.Seconds.Length + 1]);
        foreach (var (datacenter, silo) in later)
        {
            if (before.GetValueOrDefault((datacenter, silo.Name)) is { } known)
            {
                Add(reads, known.Reads, silo.Reads);
                Add(writes, known.Writes, silo.Writes);
            }
        }

        return Of(reads, writes, time);
    }

    /// <summary>Describes counts by <see cref="DurationBuckets"/>.</summary>
    public static Traffic Of(long[] reads, long[] writes, TimeSpan time)
    {
        var seconds = Math.Max(time.TotalSeconds, 0.001);
        return new(
            reads.Sum() / seconds, writes.Sum() / seconds,
            Quantile(reads, 0.5), Quantile(reads, 0.99), Quantile(writes, 0.5), Quantile(writes, 0.99));
    }

    private static void Add(long[] sum, ImmutableArray<long> earlier, ImmutableArray<long> later)
    {
        if (earlier.Length != sum.Length || later.Length != sum.Length)
        {
            // A silo of another version counts by other bounds.
            return;
        }

        var hasRestarted = earlier.Zip(later).Any(static pair => pair.Second < pair.First);
        for (var i = 0; i < sum.Length; i++)
        {
            sum[i] += later[i] - (hasRestarted ? 0 : earlier[i]);
        }
    }

    // Linear within a bucket. What is above the last bound is told as the last bound.
    private static double? Quantile(long[] counts, double part)
    {
        var rank = part * counts.Sum();
        var below = 0L;
        for (var i = 0; i < counts.Length; below += counts[i++])
        {
            if (counts[i] > 0 && below + counts[i] >= rank)
            {
                var low = i == 0 ? 0 : DurationBuckets.Seconds[i - 1];
                var high = DurationBuckets.Seconds[Math.Min(i, DurationBuckets.Seconds.Length - 1)];
                return 1000 * (low + ((high - low) * ((rank - below) / counts[i])));
            }
        }

        return null;
    }
}
