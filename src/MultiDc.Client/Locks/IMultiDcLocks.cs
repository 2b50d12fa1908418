namespace MultiDc.Client.Locks;

/// <summary>
/// Locks and semaphores. A lock that is not held leaves nothing behind, so there can be one for each order. Safe for concurrent use.
/// </summary>
public interface IMultiDcLocks
{
    /// <summary>Waits until this process has the lock.</summary>
    /// <param name="name">The name of the lock: 1 to 1,000 bytes.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected; see <see cref="MultiDcUnavailableException.Reason"/>. If the shard is only unavailable, the call
    /// waits for it.
    /// </exception>
    Task<IHeldLock> AcquireAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Waits for the lock, but only for a limited time.</summary>
    /// <param name="name">The name of the lock.</param>
    /// <param name="patience">The time limit. Zero: one attempt. <see cref="Timeout.InfiniteTimeSpan"/>: no limit.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>The lock. Null if another process held it the whole time.</returns>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected, or the shard was unavailable when the time was over.
    /// </exception>
    Task<IHeldLock?> TryAcquireAsync(string name, TimeSpan patience, CancellationToken cancellationToken = default);

    /// <summary>Waits until this process has a place of a semaphore. One key with the number of places stays in the shard.</summary>
    /// <param name="name">The name of the semaphore: 1 to 1,000 bytes.</param>
    /// <param name="places">The number of places, 1 to <see cref="MultiDcLocks.MaxPlaces"/>. All callers must use the same.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">Every attempt would be rejected.</exception>
    Task<IHeldLock> AcquireSemaphoreAsync(string name, int places, CancellationToken cancellationToken = default);

    /// <summary>Waits for a place of a semaphore, but only for a limited time. See <see cref="AcquireSemaphoreAsync"/>.</summary>
    /// <returns>The place. Null if all places were taken in every attempt.</returns>
    Task<IHeldLock?> TryAcquireSemaphoreAsync(string name, int places, TimeSpan patience, CancellationToken cancellationToken = default);

    /// <summary>Returns the holder of the lock by a linearizable read. Null if none.</summary>
    /// <exception cref="MultiDcUnavailableException">The read was not served.</exception>
    Task<LockHolder?> GetHolderAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Returns locks with these options instead. That is cheap, and makes no call.</summary>
    IMultiDcLocks With(LockOptions options);
}

/// <summary>Where locks are, and how they are held.</summary>
public sealed record LockOptions
{
    /// <summary>The keyspace of the locks, and of the data that they protect. Default: <c>default</c>.</summary>
    public string Keyspace { get; init; } = "default";

    /// <summary>How long a lock stays taken if this process dies or is cut off: 1 s to 1 day. Default: 10 s.</summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A name for the holder, at most <see cref="MultiDcLocks.MaxHolderBytes"/> bytes. Default: the machine's name.</summary>
    public string? Holder { get; init; }
}
