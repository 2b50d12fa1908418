using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>The bounds between which durations are counted.</summary>
internal static class DurationBuckets
{
    /// <summary>The upper bounds in seconds, from 100 µs to 30 s. One more bucket has everything above.</summary>
    public static readonly double[] Seconds =
    [
        0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.015, 0.02, 0.03, 0.05, 0.075, 0.1, 0.15, 0.2, 0.3, 0.5, 1, 2, 5,
            10, 30,
    ];
}

/// <summary>Counts durations in buckets. Any thread may add some.</summary>
internal sealed class DurationCounts
{
    private readonly long[] counts = new long[DurationBuckets.Seconds.Length + 1];

    public void Add(int count, TimeSpan duration)
    {
        // A duration that equals a bound belongs to the bucket below it, as in Prometheus.
        var found = Array.BinarySearch(DurationBuckets.Seconds, duration.TotalSeconds);
        Interlocked.Add(ref counts[found < 0 ? ~found : found], count);
    }

    /// <summary>How many there were in each bucket until now.</summary>
    public ImmutableArray<long> Read()
    {
        var now = new long[counts.Length];
        for (var i = 0; i < now.Length; i++)
        {
            now[i] = Interlocked.Read(ref counts[i]);
        }

        return [.. now];
    }
}
