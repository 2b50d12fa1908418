namespace MultiDc.Comparison.Streams;

/// <summary>The result of a turn, with the latency of each delivered event.</summary>
internal sealed record StreamResult(string System, string Workload, double[] Milliseconds)
{
    /// <summary>From the first publication to the last delivery.</summary>
    public TimeSpan Elapsed { get; init; }

    public TimeSpan ApplicationTime { get; init; }

    public TimeSpan StoreTime { get; init; }

    /// <summary>Acknowledged events that did not reach their handler.</summary>
    public int Missing { get; init; }

    public int Duplicates { get; init; }

    public double Rate => Milliseconds.Length / Elapsed.TotalSeconds;
}
