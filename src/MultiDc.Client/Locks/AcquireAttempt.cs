using System.Text;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>A place that was acquired.</summary>
/// <param name="Place">The place.</param>
/// <param name="Lease">The lease to which it is bound.</param>
/// <param name="Token">The revision that acquired it.</param>
/// <param name="ValidUntil">The time until which the lease certainly lives, by this process's clock.</param>
internal sealed record WonPlace(Place Place, LeaseId Lease, Revision Token, long ValidUntil);

/// <summary>One caller's attempts to acquire a place.</summary>
internal sealed class AcquireAttempt(IMultiDcClient client, TimeProvider time, Func<double> jitter, Contest contest, TimeSpan ttl, string owner)
{
    private static readonly TimeSpan LookTimeout = TimeSpan.FromMilliseconds(500);

    // Without a majority, the batch and its undoing each take their whole time limit. A caller who has given up does not wait for that.
    private static readonly TimeSpan UndoPatience = TimeSpan.FromSeconds(2);

    private LeaseId lease;
    private long leaseBegunAt;
    private bool mayHold;

    // The place that an attempt with this lease may still get, because its outcome is unknown.
    private int? lostAt;

    // The batch that was to grant the lease itself, while its outcome is not known. At most one is, see needsSeparateLease.
    private CombinedWrite? combined;
    private bool needsSeparateLease;
    private bool hasLooked;

    /// <summary>The client with which it writes. The lease is valid only there.</summary>
    public IMultiDcClient Client => client;

    /// <summary>The value of the key of a place that it acquires.</summary>
    public string Owner => owner;

    /// <summary>Set when a place was acquired.</summary>
    public WonPlace? Won { get; private set; }

    /// <summary>The revision of the shard at which all places were last seen taken, or an earlier one. 0 if not known.</summary>
    public Revision SeenAt { get; private set; }

    // An invalid time to live gets its explanation from a grant.
    private bool MayCombine => lease.IsNone && !needsSeparateLease
        && ttl >= LeaseLimits.MinTtl && ttl <= LeaseLimits.MaxTtl && client is IBindableClient { GrantsLeasesInBatches: true };

    /// <returns>Why the outcome is not known. Null if a place was acquired, or others hold all places.</returns>
    public async Task<Rejected?> TryAsync(CancellationToken cancellationToken)
    {
        // A read disturbs others less than a write. So a waiting caller only reads, and has no lease.
        SeenAt = default;
        if (await LooksFreeAsync(cancellationToken).ConfigureAwait(false))
        {
            return await TakeAsync([null], cancellationToken).ConfigureAwait(false);
        }

        var keys = contest.Places.Select(static place => place.Key).Concat(contest.CapacityKey is { } one ? [one] : []);
        var reads = await Task.WhenAll(keys.Select(key => client.GetAsync(contest.Keyspace, key, ReadLevel.Linearizable, null, cancellationToken))).ConfigureAwait(false);
        if (reads.OfType<ReadRejected>().FirstOrDefault() is { } rejected)
        {
            return new(rejected.Reason, rejected.Detail);
        }

        var seen = reads.Select(static read => ((ReadServed)read).Entry).ToArray();
        SeenAt = reads.Min(static read => ((ReadServed)read).Revision);
        if (contest.CapacityKey is { } key && await AgreeOnCapacityAsync(key, seen[^1], cancellationToken).ConfigureAwait(false) is { } disagreement)
        {
            return disagreement;
        }

        return await TakeAsync(seen, cancellationToken).ConfigureAwait(false);
    }

    // Most locks are free, and the batch checks that again. So the first look needs no round trip to another datacenter.
    private async Task<bool> LooksFreeAsync(CancellationToken cancellationToken)
    {
        var isFirstLook = !hasLooked;
        hasLooked = true;
        if (!isFirstLook || contest.CapacityKey is not null || !MayCombine)
        {
            return false;
        }

        var key = contest.Places[0].Key;
        var read = await client.GetAsync(contest.Keyspace, key, ReadLevel.AtLeast(key, default), LookTimeout, cancellationToken)
            .ConfigureAwait(false);
        return read is ReadServed { Entry: null };
    }

    private async Task<Rejected?> TakeAsync(KeyValueEntry?[] seen, CancellationToken cancellationToken)
    {
        // Others can take places meanwhile. After as many attempts as there are places, look again.
        var left = contest.Places.Length;
        for (var place = Choose(seen); place is { } chosen && left > 0; left--)
        {
            if (seen[chosen] is { } present && IsOfCombinedWrite(present))
            {
                return await TakeOwnAsync(chosen, present, cancellationToken).ConfigureAwait(false);
            }

            var result = MayCombine ? await WriteCombinedAsync(chosen, cancellationToken).ConfigureAwait(false) : null;
            if (result is null or Rejected { Reason: RejectionReason.LeaseNotFound })
            {
                if (await PrepareLeaseAsync(chosen, cancellationToken).ConfigureAwait(false) is { } problem)
                {
                    return problem;
                }

                result = await WriteWithLeaseAsync(chosen, cancellationToken).ConfigureAwait(false);
            }

            switch (result)
            {
                case AppliedBatch { Succeeded: true } batch:
                    // The first renewal takes two commits if it has to open a session. Too little of the lease is left after that.
                    await RenewIfOlderAsync(ttl / 2, cancellationToken).ConfigureAwait(false);
                    Win(chosen, batch.Revision);
                    return null;

                case AppliedBatch batch:
                    SeenAt = SeenAt == default ? batch.Revision : SeenAt;
                    seen = [.. batch.Results.Select(static step => step.Entry)];
                    if (OwnAmong(seen) is { } own)
                    {
                        return await TakeOwnAsync(own, seen[own]!, cancellationToken).ConfigureAwait(false);
                    }

                    mayHold = false;
                    place = Choose(seen);
                    break;

                case Rejected { Reason: RejectionReason.LeaseNotFound }:
                    (lease, mayHold) = (default, false);
                    return ProblemOf(result);

                default:
                    lostAt = result is Unknown ? chosen : lostAt;
                    return ProblemOf(result);
            }
        }

        return null;
    }

    /// <summary>Gives up whatever the attempts may have acquired.</summary>
    public async Task AbandonAsync()
    {
        if (combined is { } last)
        {
            combined = null;
            await UndoAsync(last).WaitAsync(UndoPatience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await RevokeAsync().ConfigureAwait(false);
    }

    private async Task<WriteResult> WriteCombinedAsync(int place, CancellationToken cancellationToken)
    {
        // The write continues after a cancellation, because only its result names the lease to revoke.
        var sentAt = time.GetTimestamp();
        var write = client.WriteAsync(contest.Keyspace, Acquiring(contest.Places[place], NewLease.Of(ttl)), null, CancellationToken.None);
        combined = new(contest.Places[place], sentAt, write);
        var result = await write.WaitAsync(cancellationToken).ConfigureAwait(false);

        // After an unknown outcome, a lease that is known beforehand lets the next attempt recognize and revoke its own write.
        needsSeparateLease = result is Unknown or Rejected { Reason: RejectionReason.LeaseNotFound };
        combined = result is Unknown ? combined : null;
        if (result is AppliedBatch { Succeeded: true } batch)
        {
            await TakeLeaseAsync(new(batch.Revision.Value), sentAt, cancellationToken).ConfigureAwait(false);
        }

        return result;
    }

    // If commits are slow, the first renewal must not wait: it takes two of them if it has to open a session.
    private Task TakeLeaseAsync(LeaseId granted, long sentAt, CancellationToken cancellationToken)
    {
        lease = granted;
        leaseBegunAt = sentAt;
        mayHold = true;
        return RenewIfOlderAsync(ttl / 4, cancellationToken);
    }

    private async Task<WriteResult> WriteWithLeaseAsync(int place, CancellationToken cancellationToken)
    {
        mayHold = true;
        var renewal = RenewIfOlderAsync(ttl / 4, cancellationToken);
        var result = await client.WriteAsync(contest.Keyspace, Acquiring(contest.Places[place], lease), null, cancellationToken)
            .ConfigureAwait(false);
        await renewal.ConfigureAwait(false);
        return result;
    }

    // If this fails, or the batch arrives even later, the place is free again when its lease has expired.
    private async Task UndoAsync(CombinedWrite write)
    {
        var key = write.Place.Key;
        var result = await write.Result.ConfigureAwait(false);
        if (result is AppliedBatch { Succeeded: true } batch)
        {
            await client.RevokeLeaseAsync(contest.Keyspace, key, new(batch.Revision.Value), ttl).ConfigureAwait(false);
        }
        else if (result is Unknown)
        {
            await client.WriteAsync(contest.Keyspace, BatchOperation.Of([When.ValueEquals(key, owner)], [Do.Delete(key)]), ttl)
                .ConfigureAwait(false);
        }
    }

    // Only a batch that grants a lease creates its key at the lease's own revision.
    private bool IsOfCombinedWrite(KeyValueEntry entry) =>
        combined is not null && entry.Lease.Value == entry.CreateRevision.Value && entry.ValueText() == owner;

    private async Task RevokeAsync()
    {
        if (!lease.IsNone)
        {
            var last = lease;
            (lease, mayHold, lostAt) = (default, false, null);
            try
            {
                // If this fails, the lease expires.
                await client.RevokeLeaseAsync(contest.Keyspace, contest.Places[0].Key, last, ttl).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                // The caller gets the reason why the attempt ended, not this error.
            }
        }
    }

    // Acquires the place if it is still free, and if all callers use the same number of places. Otherwise the batch returns the current
    // state.
    private BatchOperation Acquiring(Place place, LeaseId bound) => BatchOperation.Of(
        contest.CapacityKey is { } key ? [When.Absent(place.Key), When.ValueEquals(key, contest.Capacity)] : [When.Absent(place.Key)],
        [new PutOperation(Encoding.UTF8.GetBytes(place.Key), Encoding.UTF8.GetBytes(owner)) { Lease = bound }, .. Fencing(place)],
        contest.Places.Select(static one => Do.Get(one.Key)));

    private WriteOperation[] Fencing(Place place) =>
        contest.RaisesGuard ? [new FenceOperation(Encoding.UTF8.GetBytes(place.Key), place.GuardName)] : [];

    private async Task<Rejected?> AgreeOnCapacityAsync(string key, KeyValueEntry? present, CancellationToken cancellationToken)
    {
        if (present is null)
        {
            var result = await client.BatchAsync(
                contest.Keyspace, [When.Absent(key)], [Do.Put(key, contest.Capacity), Do.Get(key)], [Do.Get(key)], cancellationToken: cancellationToken).ConfigureAwait(false);
            if (result is not AppliedBatch { Results: [.., { Entry: { } agreed }] })
            {
                return ProblemOf(result);
            }

            present = agreed;
        }

        return present.ValueText() == contest.Capacity ? null
            : new(RejectionReason.InvalidArgument, $"it has {present.ValueText()} places, and not {contest.Capacity}. Its first user has set that");
    }

    private async Task<Rejected?> PrepareLeaseAsync(int place, CancellationToken cancellationToken)
    {
        // An attempt with an unknown outcome may still succeed. If its lease were renewed for another place, the first place would be taken
        // as long as the other one is held.
        if (lease.IsNone || (lostAt is { } lost && lost != place) || (!mayHold && time.GetElapsedTime(leaseBegunAt) > ttl / 3))
        {
            await RevokeAsync().ConfigureAwait(false);
            var sentAt = time.GetTimestamp();
            var granted = await client.GrantLeaseAsync(contest.Keyspace, contest.Places[0].Key, ttl, null, cancellationToken).ConfigureAwait(false);
            if (granted is not Applied applied)
            {
                return ProblemOf(granted);
            }

            (lease, leaseBegunAt) = (applied.LeaseOf(), sentAt);
        }

        return null;
    }

    // With slow commits, the lease would end before the grant, the acquisition and the first renewal have followed each other.
    private async Task RenewIfOlderAsync(TimeSpan age, CancellationToken cancellationToken)
    {
        var sentAt = time.GetTimestamp();
        if (time.GetElapsedTime(leaseBegunAt, sentAt) <= age)
        {
            return;
        }

        var renewed = lease;
        var result = await client.KeepAliveAsync(contest.Keyspace, contest.Places[0].Key, [renewed], ttl, cancellationToken)
            .ConfigureAwait(false);
        if (result is AppliedKeepAlive answer && !answer.Lost.Contains(renewed) && lease == renewed)
        {
            leaseBegunAt = sentAt;
        }
    }

    private async Task<Rejected?> TakeOwnAsync(int place, KeyValueEntry present, CancellationToken cancellationToken)
    {
        if (combined is { } write && IsOfCombinedWrite(present))
        {
            await RevokeAsync().ConfigureAwait(false);
            combined = null;
            await TakeLeaseAsync(present.Lease, write.SentAt, cancellationToken).ConfigureAwait(false);
        }

        if (present.Lease == lease)
        {
            // An earlier attempt has succeeded, but its answer was lost.
            Win(place, present.CreateRevision);
            return null;
        }

        // An earlier attempt has succeeded, with a lease that was abandoned since. That lease expires by itself.
        mayHold = false;
        var revoked = await client.RevokeLeaseAsync(contest.Keyspace, contest.Places[0].Key, present.Lease, null, cancellationToken).ConfigureAwait(false);
        return revoked is Applied or Rejected { Reason: RejectionReason.LeaseNotFound } ? null : ProblemOf(revoked);
    }

    private void Win(int place, Revision token) =>
        Won = new(contest.Places[place], lease, token, leaseBegunAt + (long)(ttl.TotalSeconds * time.TimestampFrequency));

    // Chooses a place that this caller already has, otherwise a free one. Prefers the place of an attempt with an unknown outcome, so that
    // the caller does not get two.
    private int? Choose(KeyValueEntry?[] seen)
    {
        if (OwnAmong(seen) is { } own)
        {
            return own;
        }

        int[] free = [.. Enumerable.Range(0, contest.Places.Length).Where(i => seen[i] is null)];
        return free.Length == 0 ? null : lostAt is { } lost && seen[lost] is null ? lost : free[(int)(jitter() * free.Length)];
    }

    private int? OwnAmong(KeyValueEntry?[] seen)
    {
        var at = Array.FindIndex(seen, 0, contest.Places.Length, entry => entry?.ValueText() == owner);
        return at < 0 ? null : at;
    }

    private static Rejected ProblemOf(WriteResult result) => result as Rejected ?? new(RejectionReason.Unavailable, (result as Unknown)?.Detail ?? "");

    private sealed record CombinedWrite(Place Place, long SentAt, Task<WriteResult> Result);
}
