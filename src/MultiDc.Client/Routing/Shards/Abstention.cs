namespace MultiDc.Routing.Shards;

/// <summary>A time during which requests do not travel in bundles. Any thread may use it, and the last word counts.</summary>
internal sealed class Abstention(TimeProvider time)
{
    private const long Never = long.MinValue;

    private long endsAt = Never;

    public bool IsOn => Volatile.Read(ref endsAt) is var end and not Never && time.GetTimestamp() < end;

    public void Begin(TimeSpan duration) =>
        Volatile.Write(ref endsAt, time.GetTimestamp() + (long)(duration.TotalSeconds * time.TimestampFrequency));

    public void End() => Volatile.Write(ref endsAt, Never);
}
