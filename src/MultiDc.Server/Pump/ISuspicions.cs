namespace MultiDc.Server.Pump;

/// <summary>
/// What a silo suspects of the other datacenters. It finds out once for all its replicas. These are hints: nothing but the length of a
/// pause depends on them. Any thread may ask.
/// </summary>
internal interface ISuspicions
{
    /// <summary>Not zero while all other datacenters answer this silo slowly. Each such period has a number of its own.</summary>
    long OwnLimp { get; }

    /// <summary>True if a silo of the datacenter is late with its answer, or none is connected.</summary>
    bool IsSuspected(DatacenterId datacenter);

    /// <summary>
    /// Not zero while all silos of the datacenter are late, and another datacenter is not. Each period has its own number.
    /// </summary>
    long LimpOf(DatacenterId datacenter);
}
