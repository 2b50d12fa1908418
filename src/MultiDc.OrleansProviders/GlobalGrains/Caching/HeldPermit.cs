using System.Collections.Immutable;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>The reader's record of a <see cref="Permit"/>.</summary>
internal sealed class HeldPermit(SiloRecord owner, long epoch)
{
    private long validUntilTicks;

    public SiloRecord Owner => owner;

    public long Epoch => epoch;

    /// <summary>The length of the last grant. It is shorter than usual if the owner's lease is.</summary>
    public TimeSpan Duration { get; private set; }

    /// <summary>The grains that have results under it.</summary>
    public HashSet<CachedGrain> Grains { get; } = [];

    public bool IsValidAt(TimeSpan now) => now.Ticks < Volatile.Read(ref validUntilTicks);

    /// <summary>Counts from the request, because the answer may be late. The rates of the clocks may differ by a tenth.</summary>
    public void Extend(TimeSpan askedAt, TimeSpan duration)
    {
        Duration = duration;
        var until = askedAt + duration - (duration / 10);
        Volatile.Write(ref validUntilTicks, Math.Max(validUntilTicks, until.Ticks));
    }
}

/// <summary>The results of one grain, which all came under the same permit.</summary>
internal sealed record CachedResults(HeldPermit Permit, ImmutableDictionary<byte[], byte[]> ByKey, long Bytes);

/// <summary>What a reader has of one grain, from its first read until the next revocation.</summary>
internal sealed class CachedGrain(GrainId id)
{
    private volatile CachedResults? results;
    private long touchedAtTicks;

    public GrainId Id => id;

    /// <summary>Any thread may read it.</summary>
    public CachedResults? Results { get => results; set => results = value; }

    public int PendingReads { get; set; }

    /// <summary>True after a revocation, which may have overtaken the answers to the pending reads.</summary>
    public bool IsRevoked { get; set; }

    /// <summary>True if it was used since the last sweep.</summary>
    public bool WasUsed { get; set; }

    /// <inheritdoc cref="CacheGrant.TouchPeriod"/>
    private TimeSpan TouchPeriod { get; set; }

    /// <summary>A read has reached the grain.</summary>
    public void NoteTouch(TimeSpan at, TimeSpan period)
    {
        Volatile.Write(ref touchedAtTicks, at.Ticks);
        TouchPeriod = period;
    }

    /// <summary>True for one hit in each period, which must also reach the grain. Any thread may call it.</summary>
    public bool TryBeginTouch(TimeSpan now)
    {
        var last = Volatile.Read(ref touchedAtTicks);
        return TouchPeriod > TimeSpan.Zero && now.Ticks - last >= TouchPeriod.Ticks
            && Interlocked.CompareExchange(ref touchedAtTicks, now.Ticks, last) == last;
    }
}
