namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>What decides whether an activation's results may be cached. Only classes with cached reads have it.</summary>
internal sealed class ActivationReads
{
    private long disturbances;

    /// <summary>The calls without <c>[ReadOnly]</c> that wait or run. <see cref="PermitTable"/> changes it.</summary>
    public int ChangingCalls { get; set; }

    /// <summary>Nothing is cached until then, so that a grain with frequent writes rarely has to revoke.</summary>
    public TimeSpan UncachedUntil { get; set; }

    /// <summary>A result is not cached if this has changed while its method ran.</summary>
    public long Disturbances => Volatile.Read(ref disturbances);

    /// <summary>A changing call begins, or the grain calls another one, on whose memory a result may then depend.</summary>
    public void Disturb() => Interlocked.Increment(ref disturbances);
}
