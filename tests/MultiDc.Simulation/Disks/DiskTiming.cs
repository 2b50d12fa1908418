namespace MultiDc.Simulation;

/// <summary>How long a disk takes. Without one a disk is instant.</summary>
internal sealed class DiskTiming(EventQueue events, RunRandom random, DiskShape shape)
{
    /// <summary>A flush that takes longer is a disk that answers nothing, which is another fault. It must end well before a run does.</summary>
    private static readonly TimeSpan LongestFlush = TimeSpan.FromSeconds(30);

    private readonly List<double> slowFactors = [];

    public EventQueue Events => events;

    public bool IsCold => shape.IsCold;

    /// <summary>Returns how much longer the next flush takes. Null if nothing is added.</summary>
    public Func<TimeSpan>? AddedDelay { get; init; }

    public TimeSpan NextFlush()
    {
        var usual = random.Chance(shape.SpikeChance)
            ? random.Between(shape.MaxFlush, shape.MaxSpike)
            : random.Between(shape.MinFlush, shape.MaxFlush);
        var slowed = slowFactors.DefaultIfEmpty(1).Max() * usual;
        return (slowed < LongestFlush ? slowed : LongestFlush) + (AddedDelay?.Invoke() ?? TimeSpan.Zero);
    }

    /// <summary>Some reads take long enough for a compaction or an election to pass them.</summary>
    public TimeSpan NextRead() => random.OneIn(40) ? random.BetweenMilliseconds(100, 4_000) : NextFlush() / 2;

    /// <summary>A fault multiplies every flush. The slowest of several that overlap counts: together they would make a flush outlast the run.</summary>
    public void BeginSlow(double factor) => slowFactors.Add(factor);

    /// <summary>The fault ends.</summary>
    public void EndSlow(double factor) => slowFactors.Remove(factor);
}

/// <summary>What a disk is like when nothing is wrong with it.</summary>
/// <param name="MinFlush">The shortest flush.</param>
/// <param name="MaxFlush">The longest usual one.</param>
/// <param name="SpikeChance">How often a flush takes unusually long.</param>
/// <param name="MaxSpike">How long at most.</param>
internal sealed record DiskShape(TimeSpan MinFlush, TimeSpan MaxFlush, double SpikeChance, TimeSpan MaxSpike)
{
    /// <summary>True if it takes time to read rows ahead.</summary>
    public bool IsCold { get; init; }
}
