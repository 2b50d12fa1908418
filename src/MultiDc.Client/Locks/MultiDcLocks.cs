using System.Text;
using MultiDc.Client.Clocks;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Locks;

/// <summary>The holder of a lock, or of a place of a semaphore.</summary>
/// <param name="Holder">The name that the holder gave itself.</param>
/// <param name="Token">Its fencing token: the revision that acquired the lock.</param>
public sealed record LockHolder(string Holder, Revision Token);

/// <summary>
/// Locks, semaphores and leader election (<see cref="Election"/>), all with fencing tokens. Safe for concurrent use. One object per client
/// is enough. It sends one renewal for each shard, however many locks are held.
/// </summary>
/// <remarks>
/// A lock is the key <c>multidc.lock/{name}</c>, bound to a lease. It is in the shard of <c>{name}</c>, or of the <c>{tag}</c> if the name
/// contains one. Guarded writes are fastest in that shard. A semaphore has a key for each place, such as
/// <c>multidc.semaphore/{name}/0</c>, and one for the number of places. One conditional batch acquires a place, so the shard never gives a
/// place to two holders.
/// Waiting callers watch the key. When it is deleted, they try again after a random pause of up to 50 ms. They also try every few seconds,
/// or after at most 750 ms if no replica serves the watch. The order is not fair.
/// Each lock name and each place of a semaphore takes one of the shard's <see cref="Guard.MaxGuardsOfShard"/> guards, until
/// <see cref="MultiDcClientOperationExtensions.ForgetGuardAsync"/> makes room. The locks of <see cref="WithoutGuards"/> take none.
/// </remarks>
public sealed class MultiDcLocks : IDisposable
{
    /// <summary>The maximum number of places of a semaphore.</summary>
    public const int MaxPlaces = 64;

    /// <summary>The maximum length of a holder's name, in bytes of UTF-8.</summary>
    public const int MaxHolderBytes = 512;

    private const int OwnerLength = 32;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    // The watch may be served by a replica that has lost its leader for a while.
    private static readonly TimeSpan LongestWatch = TimeSpan.FromSeconds(4);

    // All waiting callers learn of a release at the same time. Those that come late find the lock taken, and have only read.
    private static readonly TimeSpan Spread = TimeSpan.FromMilliseconds(50);

    private readonly IMultiDcClient client;
    private readonly TimeProvider time;
    private readonly Func<double> jitter;
    private readonly LeaseKeeper keeper;

    /// <summary>Creates locks that use this client.</summary>
    /// <param name="client">The client.</param>
    /// <param name="time">The clock. Its monotonic time must run as fast as the leaders' clocks.</param>
    /// <param name="jitter">Returns numbers in [0, 1), for random pauses of waiting callers.</param>
    public MultiDcLocks(IMultiDcClient client, TimeProvider time, Func<double> jitter)
    {
        this.client = client;
        this.time = BootClock.For(time);
        this.jitter = jitter;
        keeper = new(this.time, Alarm.Suits(time) ? DirectRenewal.Of(client) : null);
    }

    /// <summary>Returns the key of a lock. It exists while the lock is held.</summary>
    public static string KeyOf(string name) => LockKeys.OfLock(name);

    /// <summary>
    /// Returns the key that contains the number of places of a semaphore, in decimal. The key of a place is this key followed by <c>/</c>
    /// and the number of the place, from 0.
    /// </summary>
    public static string SemaphoreKeyOf(string name) => LockKeys.OfSemaphore(name);

    /// <summary>
    /// Returns the same locks as <see cref="IMultiDcLocks"/>, whose acquisitions leave no guard's name in a shard. They end when this
    /// object is disposed of.
    /// </summary>
    /// <param name="options">The keyspace and the time to live. Null: the defaults.</param>
    public IMultiDcLocks WithoutGuards(LockOptions? options = null) => new LocksWithoutGuards(this, options ?? new());

    /// <summary>Waits until this process has the lock.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="name">The name of the lock and of its guard: 1 to <see cref="Guard.MaxNameBytes"/> bytes.</param>
    /// <param name="ttl">
    /// How long the lock stays taken if this process dies or is cut off. The lock is renewed after each quarter of this time. See
    /// <see cref="LeaseLimits"/>.
    /// </param>
    /// <param name="holder">A name for the holder, at most <see cref="MaxHolderBytes"/> bytes. Null: the machine's name.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. If the lock was acquired meanwhile, it expires.
    /// </param>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected; see <see cref="MultiDcUnavailableException.Reason"/>. If the shard is only unavailable, the call
    /// waits for it.
    /// </exception>
    public async Task<DistributedLock> AcquireAsync(string keyspace, string name, TimeSpan ttl, string? holder = null, CancellationToken cancellationToken = default) =>
        (await AcquireAsync(Contest.OfLock(keyspace, name), ttl, null, holder, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Waits for the lock, but only for a limited time.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="name">The name of the lock.</param>
    /// <param name="ttl">How long the lock stays taken if this process dies or is cut off.</param>
    /// <param name="patience">The time limit. Zero: one attempt. <see cref="Timeout.InfiniteTimeSpan"/>: no limit.</param>
    /// <param name="holder">A name for the holder. Null: the machine's name.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>The lock. Null if another process held it the whole time.</returns>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected, or the shard was unavailable when the time was over.
    /// </exception>
    public Task<DistributedLock?> TryAcquireAsync(
        string keyspace, string name, TimeSpan ttl, TimeSpan patience, string? holder = null, CancellationToken cancellationToken = default) =>
        AcquireAsync(Contest.OfLock(keyspace, name), ttl, patience, holder, cancellationToken);

    /// <summary>
    /// Waits until this process has a place of a semaphore. The shard never gives out more than <paramref name="places"/> places. Each
    /// place is like a lock, with its own lease, token and guard. A write with the guard of a lost place is rejected.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="name">
    /// The name of the semaphore. The key of a place can have at most <see cref="Guard.MaxNameBytes"/> bytes. Names of up to 100 bytes are
    /// always short enough.
    /// </param>
    /// <param name="places">
    /// The number of places, 1 to <see cref="MaxPlaces"/>. The first caller sets it, and all others must use the same number. To change it,
    /// delete <see cref="SemaphoreKeyOf"/> while nobody uses the semaphore.
    /// </param>
    /// <param name="ttl">
    /// How long the place stays taken if this process dies or is cut off. It is renewed after each quarter of this time. See
    /// <see cref="LeaseLimits"/>.
    /// </param>
    /// <param name="holder">A name for the holder, at most <see cref="MaxHolderBytes"/> bytes. Null: the machine's name.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. If a place was acquired meanwhile, it expires.
    /// </param>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected; see <see cref="MultiDcUnavailableException.Reason"/>. It is
    /// <see cref="RejectionReason.InvalidArgument"/> if the semaphore has another number of places.
    /// </exception>
    public async Task<DistributedLock> AcquireSemaphoreAsync(
        string keyspace, string name, int places, TimeSpan ttl, string? holder = null, CancellationToken cancellationToken = default) =>
        (await AcquireAsync(OfSemaphore(keyspace, name, places), ttl, null, holder, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Waits for a place of a semaphore, but only for a limited time. See <see cref="AcquireSemaphoreAsync"/>.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="name">The name of the semaphore.</param>
    /// <param name="places">The number of places.</param>
    /// <param name="ttl">How long the place stays taken if this process dies or is cut off.</param>
    /// <param name="patience">The time limit. Zero: one attempt. <see cref="Timeout.InfiniteTimeSpan"/>: no limit.</param>
    /// <param name="holder">A name for the holder. Null: the machine's name.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>The place. Null if all places were taken in every attempt.</returns>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected, or the shard was unavailable when the time was over.
    /// </exception>
    public Task<DistributedLock?> TryAcquireSemaphoreAsync(
        string keyspace, string name, int places, TimeSpan ttl, TimeSpan patience, string? holder = null, CancellationToken cancellationToken = default) =>
        AcquireAsync(OfSemaphore(keyspace, name, places), ttl, patience, holder, cancellationToken);

    /// <summary>Returns the holder of the lock by a linearizable read. Null if none.</summary>
    /// <exception cref="MultiDcUnavailableException">The read was not served.</exception>
    public async Task<LockHolder?> GetHolderAsync(string keyspace, string name, CancellationToken cancellationToken = default) =>
        HolderOf(await ReadAsync(keyspace, KeyOf(name), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Returns the holders of the semaphore, in the order of the places. Each place is read linearizably, but not all at the same moment.
    /// So while places change hands, holders may be missing, but there are never more than places.
    /// </summary>
    /// <exception cref="MultiDcUnavailableException">A read was not served.</exception>
    public async Task<IReadOnlyList<LockHolder>> GetSemaphoreHoldersAsync(string keyspace, string name, CancellationToken cancellationToken = default)
    {
        var key = SemaphoreKeyOf(name);
        var capacity = await ReadAsync(keyspace, key, cancellationToken).ConfigureAwait(false);
        _ = int.TryParse(capacity?.ValueText(), out var places);
        var entries = await Task.WhenAll(Enumerable.Range(0, Math.Clamp(places, 0, MaxPlaces)).Select(number => ReadAsync(keyspace, $"{key}/{number}", cancellationToken))).ConfigureAwait(false);
        return [.. entries.Select(HolderOf).OfType<LockHolder>()];
    }

    /// <summary>Returns an election of one leader at a time. It uses the lock with this name.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="name">The name of the election and of its guard: 1 to <see cref="Guard.MaxNameBytes"/> bytes.</param>
    /// <param name="ttl">How long there is no leader after the leader dies or is cut off. See <see cref="LeaseLimits"/>.</param>
    public LeaderElection Election(string keyspace, string name, TimeSpan ttl)
    {
        // Reject an invalid name here, not at the first campaign.
        _ = KeyOf(name);
        return new(this, client, time, keyspace, name, WaitTime.RequireFinite(ttl));
    }

    /// <summary>
    /// Stops all renewals. Locks that are held expire, unless they are released. Waiting calls throw <see cref="ObjectDisposedException"/>.
    /// </summary>
    public void Dispose() => keeper.Dispose();

    internal static LockHolder? HolderOf(KeyValueEntry? entry) => entry is null ? null
        : new(entry.ValueText() is { Length: > OwnerLength } text ? text[(OwnerLength + 1)..] : "", entry.CreateRevision);

    // Problems that end by themselves are waited for.
    internal static bool IsLasting(RejectionReason reason) => reason is not (RejectionReason.Unavailable or RejectionReason.Overloaded or RejectionReason.NotReady
        or RejectionReason.StoreFull or RejectionReason.LeaseNotFound or RejectionReason.SessionExpired);

    internal static Contest OfSemaphore(string keyspace, string name, int places) => places is >= 1 and <= MaxPlaces
        ? Contest.OfSemaphore(keyspace, name, places)
        : throw new ArgumentOutOfRangeException(nameof(places), places, $"a semaphore has 1 to {MaxPlaces} places");

    internal Task<DistributedLock?> AcquireAsync(
        Contest contest, TimeSpan ttl, TimeSpan? patience, string? holder, CancellationToken cancellationToken)
    {
        WaitTime.RequireFinite(ttl);
        var longest = patience is { } some && WaitTime.Require(some, nameof(patience)) != Timeout.InfiniteTimeSpan ? some : (TimeSpan?)null;
        return Disposal.OrEndedAsync(stop => AcquireUntilAsync(contest, ttl, longest, holder, stop), keeper.Ended, cancellationToken,
            nameof(MultiDcLocks));
    }

    private async Task<DistributedLock?> AcquireUntilAsync(
        Contest contest, TimeSpan ttl, TimeSpan? patience, string? holder, CancellationToken cancellationToken)
    {
        holder ??= Environment.MachineName;
        if (UnicodeText.ToBytes(holder).Length > MaxHolderBytes)
        {
            throw new ArgumentException($"a holder's name has at most {MaxHolderBytes} bytes", nameof(holder));
        }

        var startedAt = time.GetTimestamp();
        var steps = keeper.Clock.Steps;
        var attempt = NewAttempt(contest, ttl, holder);
        var backoff = new Backoff(FirstPause, LongestPause);
        DistributedLock? held = null;
        var wasLate = false;
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var problem = await attempt.TryAsync(cancellationToken).ConfigureAwait(false);
                if (attempt.Won is { } won)
                {
                    if (DistributedLock.SafeTimeOf(won.ValidUntil, ttl, time) > TimeSpan.Zero)
                    {
                        return held = await HoldAsync(contest, attempt, won, ttl, steps, cancellationToken).ConfigureAwait(false);
                    }

                    // Another may have the lock by now. One more attempt is due even to a caller without patience.
                    await attempt.AbandonAsync().ConfigureAwait(false);
                    attempt = NewAttempt(contest, ttl, holder);
                    problem = new(RejectionReason.Unavailable, "its time to live was over before the answer came");
                    if (!wasLate)
                    {
                        wasLate = true;
                        continue;
                    }
                }

                if (problem is { Reason: RejectionReason.UnknownKeyspace } && attempt.Client is IBindableClient { BoundKeyspace: not null })
                {
                    // The lease has ended with its keyspace. The next attempt finds out whether there is a new one.
                    (attempt, problem) = (NewAttempt(contest, ttl, holder), new(RejectionReason.Unavailable, problem.Detail));
                }

                var left = patience is { } some ? some - time.GetElapsedTime(startedAt) : TimeSpan.MaxValue;
                if (problem is not null && (IsLasting(problem.Reason) || left <= TimeSpan.Zero))
                {
                    throw new MultiDcUnavailableException(problem.Reason, $"{(contest.CapacityKey is null ? "lock" : "semaphore")} '{contest.Name}': {problem.Detail}");
                }

                if (left <= TimeSpan.Zero)
                {
                    return null;
                }

                if (problem is not null || !await WatchForReleaseAsync(contest, attempt.SeenAt, Least(left, LongestWatch * (0.5 + jitter())), cancellationToken).ConfigureAwait(false))
                {
                    await Task.Delay(Least(left, backoff.Next() * (0.5 + jitter())), time, cancellationToken).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            if (held is null)
            {
                // The attempt may have succeeded although no answer came. Revoking the lease also releases the lock.
                await attempt.AbandonAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Waits until a place becomes free after the revision, or the time is over. Returns false at once if no replica serves the watch.
    /// </summary>
    private async Task<bool> WatchForReleaseAsync(Contest contest, Revision seenAt, TimeSpan atMost, CancellationToken cancellationToken)
    {
        if (seenAt == default)
        {
            return false;
        }

        using var enough = new CancellationTokenSource(atMost, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(enough.Token, cancellationToken);
        try
        {
            await foreach (var batch in client.WatchAsync(contest.Keyspace, contest.Releases, WatchStart.After(seenAt), null, either.Token).ConfigureAwait(false))
            {
                if (batch.Events.Any(static change => change.Entry is null))
                {
                    await Task.Delay(Least(atMost, Spread * jitter()), time, cancellationToken).ConfigureAwait(false);
                    return true;
                }
            }

            return false;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return true;
        }
        catch (Exception exception) when (exception is WatchCompactedException or MultiDcUnavailableException)
        {
            return false;
        }
    }

    private AcquireAttempt NewAttempt(Contest contest, TimeSpan ttl, string holder) =>
        new((client as IBindableClient)?.BindToFirstKeyspace() ?? client, time, jitter, contest, ttl, $"{Guid.NewGuid():N} {holder}");

    private async Task<DistributedLock> HoldAsync(
        Contest contest, AcquireAttempt attempt, WonPlace won, TimeSpan ttl, long steps, CancellationToken cancellationToken)
    {
        var group = await GroupOfAsync(attempt.Client, contest.Keyspace, won.Place.Key, cancellationToken).ConfigureAwait(false);
        var holding = new Holding(won.Place.Key, attempt.Owner, won.Token) { RaisesToken = contest.RaisesGuard };
        var kept = new KeptLease(attempt.Client, contest.Keyspace, group, holding, won.Lease, ttl)
        {
            ValidUntil = won.ValidUntil, Steps = steps, Keeper = keeper,
        };
        var held = new DistributedLock(kept, contest.Name, won.Place.GuardName, won.Token, time, ReleaseAsync, keeper.Forget);
        keeper.Keep(kept);
        held.CheckDeadline();
        return held;
    }

    private static Task<WriteResult> ReleaseAsync(DistributedLock held, CancellationToken cancellationToken) =>
        held.Lease.Client.RevokeLeaseAsync(held.Lease.Keyspace, held.Lease.Key, held.Lease.Id, null, cancellationToken);

    private async Task<KeyValueEntry?> ReadAsync(string keyspace, string key, CancellationToken cancellationToken) =>
        await client.GetAsync(keyspace, key, ReadLevel.Linearizable, null, cancellationToken).ConfigureAwait(false) switch
        {
            ReadServed served => served.Entry,
            ReadRejected rejected => throw new MultiDcUnavailableException(rejected.Reason, rejected.Detail),
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    private static TimeSpan Least(TimeSpan one, TimeSpan other) => one < other ? one : other;

    // Returns which leases one call can renew together. If no datacenter returns the ring, the lock is renewed by itself. A system that is
    // founded anew may have the same names, with another number of shards.
    internal static async Task<string> GroupOfAsync(
        IMultiDcClient client, string keyspace, string key, CancellationToken cancellationToken)
    {
        var descriptor = (client as IBindableClient)?.BoundKeyspace;
        if (descriptor is null && await client.GetRingAsync(cancellationToken).ConfigureAwait(false) is { } ring)
        {
            _ = ring.TryGetKeyspace(keyspace, out descriptor);
        }

        return descriptor is null
            ? $"{keyspace}/{key}"
            : $"{RingSnapshot.ShardOf(descriptor, Encoding.UTF8.GetBytes(key))} of {descriptor.ShardCount}";
    }
}
