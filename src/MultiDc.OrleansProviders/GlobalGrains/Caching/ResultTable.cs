using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>A result that may be used if its permit is still valid after it was found.</summary>
internal readonly record struct CachedResult(byte[] Bytes, HeldPermit Permit, CachedGrain Grain);

/// <summary>
/// The reader's side of cached reads: results within a memory budget, and their permits. It has no clock and does no I/O. Only
/// <see cref="Contains"/>, <see cref="Find"/> and <see cref="Bytes"/> are thread-safe.
/// </summary>
internal sealed class ResultTable(long maxBytes)
{
    /// <summary>A result that is not used for one to two of these periods is dropped, so that renewals end.</summary>
    public static readonly TimeSpan SweepPeriod = TimeSpan.FromMinutes(1);

    private const int OverheadBytes = 256;
    private const int LargestShare = 16;

    private static readonly TimeSpan SweepPeriodWhenFull = TimeSpan.FromSeconds(5);
    private static readonly ImmutableDictionary<byte[], byte[]> NoResults = ImmutableDictionary.Create<byte[], byte[]>(new KeyComparer());

    private readonly ConcurrentDictionary<GrainId, CachedGrain> grains = new();
    private readonly Dictionary<(string Owner, long Epoch), HeldPermit> permits = [];
    private TimeSpan sweptAt;

    public long Bytes { get; private set; }

    public bool Contains(GrainId grain) => grains.ContainsKey(grain);

    public CachedResult? Find(GrainId grain, byte[] key)
    {
        if (!grains.TryGetValue(grain, out var cached) || cached.Results is not { } results
            || !results.ByKey.TryGetValue(key, out var found))
        {
            return null;
        }

        cached.WasUsed = true;
        return new(found, results.Permit, cached);
    }

    /// <summary>Call this before a read is sent, and <see cref="EndRead"/> afterwards.</summary>
    public CachedGrain BeginRead(GrainId grain)
    {
        var cached = grains.GetOrAdd(grain, static id => new(id));
        cached.PendingReads++;
        return cached;
    }

    public void EndRead(CachedGrain cached)
    {
        cached.PendingReads--;
        RemoveIfEmpty(cached);
    }

    /// <summary>Returns the permit for a grant. A new one must be renewed until <see cref="TryRetire"/> or <see cref="Drop"/>.</summary>
    public HeldPermit Hold(SiloRecord owner, long epoch, out bool isNew)
    {
        isNew = !permits.TryGetValue((owner.Id, epoch), out var permit);
        return permit ?? (permits[(owner.Id, epoch)] = new(owner, epoch));
    }

    /// <summary>False if the budget has no room for the result.</summary>
    public bool Store(CachedGrain cached, HeldPermit permit, byte[] key, byte[] result, TimeSpan now)
    {
        if (cached.IsRevoked)
        {
            return true;
        }

        var size = OverheadBytes + key.Length + result.Length;
        if (Bytes + size > maxBytes && now - sweptAt >= SweepPeriodWhenFull)
        {
            Sweep(now);
        }

        // A grain that is called with ever new arguments starts again, instead of filling the budget.
        if (cached.Results is { } former && (former.Permit != permit || former.Bytes + size > maxBytes / LargestShare))
        {
            Clear(cached);
        }

        if (size > maxBytes / LargestShare || Bytes + size > maxBytes)
        {
            return false;
        }

        var results = cached.Results ?? new(permit, NoResults, 0);
        if (!results.ByKey.ContainsKey(key))
        {
            cached.Results = new(permit, results.ByKey.Add(key, result), results.Bytes + size);
            Bytes += size;
            permit.Grains.Add(cached);
        }

        cached.WasUsed = true;
        return true;
    }

    public void Revoke(GrainId grain)
    {
        if (grains.TryRemove(grain, out var cached))
        {
            cached.IsRevoked = true;
            Clear(cached);
        }
    }

    /// <summary>Forgets the permit if no result needs it any more.</summary>
    public bool TryRetire(HeldPermit permit, TimeSpan now)
    {
        if (now - sweptAt >= SweepPeriod)
        {
            Sweep(now);
        }

        return permit.Grains.Count == 0 && permits.Remove((permit.Owner.Id, permit.Epoch));
    }

    /// <summary>Forgets a permit that has ended, with its results.</summary>
    public void Drop(HeldPermit permit)
    {
        foreach (var cached in permit.Grains.ToArray())
        {
            Evict(cached);
        }

        permits.Remove((permit.Owner.Id, permit.Epoch));
    }

    private void Sweep(TimeSpan now)
    {
        sweptAt = now;
        foreach (var (_, cached) in grains)
        {
            if (!cached.WasUsed)
            {
                Evict(cached);
            }

            cached.WasUsed = false;
        }
    }

    private void Evict(CachedGrain cached)
    {
        Clear(cached);
        RemoveIfEmpty(cached);
    }

    private void Clear(CachedGrain cached)
    {
        if (cached.Results is { } results)
        {
            cached.Results = null;
            Bytes -= results.Bytes;
            results.Permit.Grains.Remove(cached);
        }
    }

    // A revocation must still find a grain with pending reads.
    private void RemoveIfEmpty(CachedGrain cached)
    {
        if (cached is { Results: null, PendingReads: 0 })
        {
            grains.TryRemove(KeyValuePair.Create(cached.Id, cached));
        }
    }

    private sealed class KeyComparer : IEqualityComparer<byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] key)
        {
            var hash = default(HashCode);
            hash.AddBytes(key);
            return hash.ToHashCode();
        }
    }
}
