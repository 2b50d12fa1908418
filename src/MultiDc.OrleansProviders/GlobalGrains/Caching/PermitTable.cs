using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>A read that is running, and whose reader is listed.</summary>
internal readonly record struct Listing(Permit Permit, long Disturbances);

/// <summary>
/// The owner's side of cached reads: which silos may have results of which grains, and until when. A grain's memory changes only after
/// the revocations of that grain have ended. It has no clock, does no I/O, and is not thread-safe. tests/models has a model of it.
/// </summary>
internal sealed class PermitTable
{
    public static readonly TimeSpan LongestPermit = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PauseAfterChange = TimeSpan.FromSeconds(1);

    // The links and their reports can look fine while revocations are lost, for example on a detour that has just broken.
    private static readonly TimeSpan PauseAfterSilence = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Permit> permits = [];
    private readonly Dictionary<string, TimeSpan> barredUntil = [];
    private readonly Dictionary<GrainId, Readers> grains = [];
    private long lastEpoch;

    /// <summary>The grains that have readers or open revocations.</summary>
    public IEnumerable<GrainId> Grains => grains.Keys;

    /// <summary>Lists a reader before the method runs. Null if the result must not be cached.</summary>
    public Listing? TryList(GrainId grain, ActivationReads reads, SiloRecord reader, string lease, TimeSpan now)
    {
        if (reads.ChangingCalls > 0 || now < reads.UncachedUntil || now < barredUntil.GetValueOrDefault(reader.Id))
        {
            return null;
        }

        if (!permits.TryGetValue(reader.Id, out var permit) || permit.IsVoid || permit.Lease != lease)
        {
            ForgetFormerReaders(now);
            permit = permits[reader.Id] = new(reader, lease, ++lastEpoch) { ExpiresAt = now };
        }

        if (!grains.TryGetValue(grain, out var readers))
        {
            readers = grains[grain] = new();
        }

        if (!readers.Listed.Contains(permit))
        {
            readers.Listed.RemoveAll(static one => one.IsVoid);
            readers.Listed.Add(permit);
        }

        return new(permit, reads.Disturbances);
    }

    /// <summary>Decides after the method has run. Null if the result must not be cached.</summary>
    public static CacheGrant? GrantAfterRead(Listing listing, ActivationReads reads, TimeSpan leaseLeft, TimeSpan now)
    {
        var permit = listing.Permit;
        if (reads.Disturbances != listing.Disturbances || permit.IsVoid)
        {
            return null;
        }

        // An extension could keep results alive that the reader has yet to drop. Only a renewal is worth waiting for that.
        return permit.OpenRevocations.Count > 0 ? new(permit.Epoch, TimeSpan.Zero) : Extend(permit, leaseLeft, now);
    }

    /// <summary>The caller must hold the grant back until the revocations that are open now have ended.</summary>
    public static CacheGrant Extend(Permit permit, TimeSpan leaseLeft, TimeSpan now)
    {
        var duration = leaseLeft < LongestPermit ? leaseLeft : LongestPermit;
        if (now + duration > permit.ExpiresAt)
        {
            permit.ExpiresAt = now + duration;
        }

        return new(permit.Epoch, duration);
    }

    public Permit? Find(string reader, string lease, long epoch) =>
        permits.GetValueOrDefault(reader) is { IsVoid: false } permit && permit.Lease == lease && permit.Epoch == epoch ? permit : null;

    /// <summary>Returns the revocations to send. The call must then wait for <see cref="OpenRevocationsOf"/>.</summary>
    public IReadOnlyList<Revocation> BeginChange(GrainId grain, ActivationReads reads, TimeSpan now)
    {
        reads.ChangingCalls++;
        reads.Disturb();
        return Revoke(grain, now);
    }

    public static void EndChange(ActivationReads reads, bool hasRevoked, TimeSpan now)
    {
        reads.ChangingCalls--;
        if (hasRevoked || now < reads.UncachedUntil)
        {
            reads.UncachedUntil = now + PauseAfterChange;
        }
    }

    /// <summary>Returns the revocations to send.</summary>
    public IReadOnlyList<Revocation> Revoke(GrainId grain, TimeSpan now)
    {
        if (!grains.TryGetValue(grain, out var readers))
        {
            return [];
        }

        List<Revocation> begun = [.. readers.Listed.Where(static one => !one.IsVoid).Select(permit => new Revocation(permit, grain, now))];
        readers.Listed.Clear();
        foreach (var revocation in begun)
        {
            revocation.Permit.OpenRevocations.Add(revocation);
            readers.Open.Add(revocation);
        }

        RemoveIfEmpty(grain, readers);
        return begun;
    }

    public IReadOnlyList<Revocation> OpenRevocationsOf(GrainId grain) => grains.TryGetValue(grain, out var readers) ? readers.Open : [];

    /// <summary>The reader has acknowledged this revocation.</summary>
    public void End(Revocation revocation)
    {
        if (revocation.Permit.OpenRevocations.Remove(revocation))
        {
            var readers = grains[revocation.Grain];
            readers.Open.Remove(revocation);
            RemoveIfEmpty(revocation.Grain, readers);
            revocation.SetResult();
        }
    }

    /// <summary>The deadline has passed. That ends all results under this permit, and therefore all its revocations.</summary>
    public void Expire(Revocation revocation)
    {
        var permit = revocation.Permit;
        permit.IsVoid = true;
        if (revocation.Deadline - revocation.BeganAt >= LongestPermit / 2)
        {
            barredUntil[permit.Reader.Id] = revocation.Deadline + PauseAfterSilence;
        }

        Array.ForEach([.. permit.OpenRevocations], End);
    }

    /// <summary>The reader uses no result any more. Its last reads may still be on their way, and must not list it again.</summary>
    public void TakeBack(string reader, TimeSpan now)
    {
        barredUntil[reader] = now + PauseAfterSilence;
        if (permits.TryGetValue(reader, out var permit))
        {
            permit.IsVoid = true;
            Array.ForEach([.. permit.OpenRevocations], End);
        }
    }

    private void ForgetFormerReaders(TimeSpan now)
    {
        foreach (var (reader, permit) in permits)
        {
            if (now >= permit.ExpiresAt + PauseAfterSilence && permit.OpenRevocations.Count == 0)
            {
                permit.IsVoid = true;
                permits.Remove(reader);
            }
        }

        foreach (var (reader, _) in barredUntil.Where(one => now >= one.Value))
        {
            barredUntil.Remove(reader);
        }
    }

    private void RemoveIfEmpty(GrainId grain, Readers readers)
    {
        if (readers is { Listed: [], Open: [] })
        {
            grains.Remove(grain);
        }
    }

    private sealed class Readers
    {
        public List<Permit> Listed { get; } = [];

        public List<Revocation> Open { get; } = [];
    }
}
