namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A run with a model of the store. The worlds of global grains and of streams build on it.</summary>
internal abstract class ModelWorld : PooledWorld
{
    protected ModelWorld(ulong seed, TextWriter? log)
        : base(seed, log)
    {
        Clock = new(this, driftPpm: 0);
        Store = new(this);
    }

    /// <summary>True time, which no fault touches.</summary>
    public SiloClock Clock { get; }

    public ModelStore Store { get; }

    /// <summary>How far the replicas are behind that serve reads without a confirmation.</summary>
    public virtual TimeSpan ReplicaLag => TimeSpan.Zero;

    /// <summary>If set, each message between datacenters takes this long, and the local replica answers at once.</summary>
    public TimeSpan? FixedLatency { get; init; }

    public abstract TimeSpan NextLatency();
}
