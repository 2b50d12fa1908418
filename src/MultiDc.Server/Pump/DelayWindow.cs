namespace MultiDc.Server.Pump;

/// <summary>
/// Finds the 90th percentile of a delay over the last five seconds. Each sample is weighted by the time that it covers, because a stalled
/// disk or process produces few samples. The caller supplies the time.
/// </summary>
internal sealed class DelayWindow
{
    public static readonly TimeSpan Length = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan WorstPart = Length / 10;

    // The longest delay comes first.
    private readonly List<Sample> samples = [];

    public void Add(TimeSpan delay, TimeSpan covered, TimeSpan now)
    {
        ForgetOld(now);
        var index = samples.FindIndex(other => other.Delay <= delay);
        samples.Insert(index < 0 ? samples.Count : index, new(delay, covered, now));
    }

    /// <summary>Returns the shortest delay if the samples cover too little time, and zero if there are none.</summary>
    /// <param name="now">The time.</param>
    /// <param name="margin">A delay counts even if it covers this much less than the worst tenth of the window.</param>
    public TimeSpan Read(TimeSpan now, TimeSpan margin = default)
    {
        ForgetOld(now);
        var covered = margin;
        foreach (var sample in samples)
        {
            covered += sample.Covered;
            if (covered > WorstPart)
            {
                return sample.Delay;
            }
        }

        return samples.Count == 0 ? TimeSpan.Zero : samples[^1].Delay;
    }

    private void ForgetOld(TimeSpan now) => samples.RemoveAll(sample => now - sample.At > Length);

    private readonly record struct Sample(TimeSpan Delay, TimeSpan Covered, TimeSpan At);
}
