namespace MultiDc.Trials.Bench;

/// <summary>
/// Plans the starts of operations in an open loop, at regular intervals, even if earlier operations have not ended. Latencies are measured
/// from the planned start. Otherwise one slow answer would hide the delay of all operations behind it (coordinated omission).
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="origin">The timestamp of the first start.</param>
/// <param name="rate">The number of starts per second.</param>
internal sealed class OpenLoop(TimeProvider time, long origin, double rate)
{
    private static readonly TimeSpan TimerStep = TimeSpan.FromMilliseconds(1);

    private readonly double ticksPerOperation = time.TimestampFrequency / rate;
    private long taken = -1;

    /// <summary>Takes the next planned start.</summary>
    public long Take() => BeginningOf(Interlocked.Increment(ref taken));

    /// <summary>The number of planned starts from one timestamp up to another, which is not included.</summary>
    public long CountBetween(long from, long to) => FirstFrom(to) - FirstFrom(from);

    /// <summary>Waits until a timestamp, or slightly longer, because timers have a resolution of one millisecond.</summary>
    public async ValueTask WaitUntilAsync(long timestamp, CancellationToken cancellationToken)
    {
        while (time.GetElapsedTime(time.GetTimestamp(), timestamp) is var left && left > TimeSpan.Zero)
        {
            await Task.Delay(left < TimerStep ? TimerStep : left, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private long BeginningOf(long number) => origin + (long)(number * ticksPerOperation);

    private long FirstFrom(long timestamp)
    {
        var number = Math.Max(0, (long)((timestamp - origin) / ticksPerOperation) - 1);
        while (BeginningOf(number) < timestamp)
        {
            number++;
        }

        return number;
    }
}
