using System.Text;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>
/// A lock, or a place of a semaphore, that this process has acquired. It is a key that is bound to a lease, which is renewed in the
/// background until the lock is released.
/// </summary>
/// <remarks>
/// A process can be paused at any moment, even right after it has checked <see cref="Lost"/>, and lose the lock meanwhile. So write the
/// data that the lock protects with the lock's own methods, such as <see cref="PutAsync"/>, or with its <see cref="Guard"/>.
/// </remarks>
public sealed partial class DistributedLock : IHeldLock
{
    private readonly CancellationTokenSource lost = new();
    private readonly ITimer timer;
    private readonly TimeProvider time;
    private readonly Func<DistributedLock, CancellationToken, Task<WriteResult>> release;
    private readonly Action<KeptLease> forget;
    private readonly string guardName;
    private readonly Lock ending = new();
    private bool hasEnded;
    private bool isReleased;

    internal DistributedLock(
        KeptLease lease, string name, string guardName, Revision token, TimeProvider time,
        Func<DistributedLock, CancellationToken, Task<WriteResult>> release, Action<KeptLease> forget)
    {
        this.forget = forget;
        this.guardName = guardName;
        this.time = time;
        this.release = release;
        Lease = lease;
        Name = name;
        Token = token;
        Lost = lost.Token;
        timer = Alarm.Suits(time) ? new Alarm(CheckDeadline) : Routing.Background.Begin(() => time.CreateTimer(
            static self => ((DistributedLock)self!).CheckDeadline(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
        lease.Gone = Lose;
    }

    /// <summary>The name of the lock or semaphore.</summary>
    public string Name { get; }

    /// <summary>
    /// The fencing token: the revision that acquired the lock. It is greater than the tokens of all earlier holders of the lock, or of this
    /// place of the semaphore.
    /// </summary>
    public Revision Token { get; }

    /// <summary>
    /// The guard for writes of any key in the lock's keyspace. Such a write is applied only while this holder has the lock, and is
    /// otherwise rejected as <see cref="RejectionReason.FencingTokenStale"/>. Keys with the lock's <c>{tag}</c> are faster to write,
    /// because they are in the lock's shard.
    /// </summary>
    public Guard Guard =>
        new LockIdentity(Lease.Keyspace, Lease.Key, Lease.Holding.Owner, Lease.Holding.RaisesToken).ToGuard(guardName, Token);

    /// <summary>A condition for batches: this holder still holds the lock.</summary>
    public Compare StillHeld => Compare.CreateRevision(Encoding.UTF8.GetBytes(Lease.Key), CompareRelation.Equal, Token);

    /// <summary>
    /// Cancelled when the lock is released or its lease has ended, and also when nine tenths of the time to live have passed since the last
    /// successful renewal was sent. So it is cancelled before the shard gives the lock to another holder, if this process runs. After a
    /// loss, its callbacks run on a thread of their own, even if the thread pool is starved. If somebody deletes or overwrites the lock's
    /// key, or drops its keyspace, it is cancelled only afterwards: with the next renewal.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>
    /// False when <see cref="Lost"/> is due. It reads the clock, so after a pause of this process or a suspension of the machine it is
    /// right before any timer runs. If the wall clock has jumped past the end of the lease, it waits up to five seconds for a renewal, and
    /// is false until one has succeeded.
    /// </summary>
    public bool IsHeld => TimeLeft > TimeSpan.Zero;

    /// <summary>How long <see cref="IsHeld"/> stays true if no further renewal succeeds. Zero if the lock is not held.</summary>
    public TimeSpan TimeLeft => CertainTimeLeft is { Ticks: > 0 } left ? left : WaitForCertainTimeLeft();

    internal KeptLease Lease { get; }

    /// <summary>
    /// Releases the lock. Afterwards this process no longer holds it, whatever the result. If the result is not <see cref="Applied"/>,
    /// others may have to wait until the lease expires.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting for the result.</param>
    /// <returns>
    /// <see cref="Applied"/>. <see cref="Rejected"/> with <see cref="RejectionReason.LeaseNotFound"/> if the lock was already lost.
    /// Otherwise see <see cref="IMultiDcClient.WriteAsync"/>.
    /// </returns>
    public Task<WriteResult> ReleaseAsync(CancellationToken cancellationToken = default)
    {
        isReleased = true;
        End();
        _ = lost.CancelAsync();
        return release(this, cancellationToken);
    }

    /// <summary>Releases the lock if it is still held. If that fails, the lock expires.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (!isReleased)
            {
                await ReleaseAsync().ConfigureAwait(false);
            }
        }
        catch (ObjectDisposedException)
        {
            // The client was disposed of before, so nobody renews the lock any more.
        }
        finally
        {
            // The source of Lost has nothing to free. Its disposal would drop the callbacks that have not run yet.
            await timer.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>How long a holder may still count on a lease. The last tenth of its time is for stopping, and for slow clocks.</summary>
    internal static TimeSpan SafeTimeOf(long validUntil, TimeSpan ttl, TimeProvider time) =>
        time.GetElapsedTime(time.GetTimestamp(), validUntil) - (ttl / 10);

    /// <summary>Ends the lock if its time is over. Otherwise looks again when it may be.</summary>
    internal void CheckDeadline()
    {
        lock (ending)
        {
            if (!hasEnded && SafeTimeOf(Lease.ValidUntil, Lease.Ttl, time) is { Ticks: > 0 } left)
            {
                timer.Change(left + TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
                return;
            }
        }

        End();
        if (timer is Alarm)
        {
            lost.Cancel();
        }
        else
        {
            _ = lost.CancelAsync();
        }
    }

    // The holder's callbacks must not run on this thread, which renews other locks.
    private void Lose()
    {
        End();
        if (timer is Alarm)
        {
            timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
        else
        {
            _ = lost.CancelAsync();
        }
    }

    // A late answer must not revive the lock, so its lease is not renewed any more.
    private void End()
    {
        lock (ending)
        {
            hasEnded = true;
        }

        forget(Lease);
    }
}
