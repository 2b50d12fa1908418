namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Holds back a silo without data whose configuration has only its own datacenter. The system may have grown since that configuration was
/// written, and the silo knows nobody to ask. But the other datacenters know the silo, and tell it (<c>SystemHerald</c>). So it
/// gives them some time before it founds a system.
/// </summary>
/// <param name="delay">How long it waits.</param>
/// <param name="time">The clock.</param>
internal sealed class LoneFounding(TimeSpan delay, TimeProvider time)
{
    private readonly Lazy<long> begunAt = new(time.GetTimestamp);
    private volatile string? objection;

    /// <summary>Why this process must not found a system. Null if nobody has told it of one.</summary>
    public string? Objection => objection;

    /// <summary>True until the other datacenters have had their time. It begins with the first call.</summary>
    public bool IsListening() => time.GetElapsedTime(begunAt.Value) < delay;

    /// <summary>Another datacenter says that this one belongs to a system that exists.</summary>
    /// <param name="others">The other datacenters of that system.</param>
    public void Hear(IEnumerable<DatacenterId> others) => objection ??=
        $"this datacenter belongs to a system that runs in {string.Join(", ", others)}, but its configuration does not list them. "
        + "Add them to MultiDc:Datacenters, and restart this silo. It then gets its data from them";
}
