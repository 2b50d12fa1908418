namespace MultiDc.Client;

/// <summary>The timing of watches.</summary>
public sealed class WatchSettings
{
    /// <summary>
    /// How long a replica waits for a change before it answers that there is none. Then it is asked again. If a silo fails silently, this
    /// is also how long the watch takes to fail over. 100 ms to 20 s. Default: 4 s, because Orleans logs calls that take longer than 5 s.
    /// </summary>
    public TimeSpan PollTime { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// A replica without new changes must have known within this time that its state was up to date. Otherwise the watch continues at
    /// another replica. A replica behind a network partition therefore delays a watch by at most this time and <see cref="PollTime"/>. At
    /// least 100 ms. Default: 10 s.
    /// </summary>
    public TimeSpan MaxStaleness { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How often a watch that is served by another datacenter tries to return to the local one. At least 100 ms. Default: 10 s.
    /// </summary>
    public TimeSpan ReturnPeriod { get; set; } = TimeSpan.FromSeconds(10);

    internal IEnumerable<string> Problems()
    {
        if (PollTime < TimeSpan.FromMilliseconds(100) || PollTime > TimeSpan.FromSeconds(20))
        {
            yield return $"Watch:PollTime {PollTime} is not within 100 ms to 20 s";
        }

        if (MaxStaleness < TimeSpan.FromMilliseconds(100))
        {
            yield return $"Watch:MaxStaleness {MaxStaleness} is below 100 ms";
        }

        if (ReturnPeriod < TimeSpan.FromMilliseconds(100))
        {
            yield return $"Watch:ReturnPeriod {ReturnPeriod} is below 100 ms";
        }
    }
}
