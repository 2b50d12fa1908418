namespace MultiDc.Client.Locks;

/// <inheritdoc cref="IMultiDcLocks"/>
internal sealed class LocksWithoutGuards(MultiDcLocks locks, LockOptions settings) : IMultiDcLocks
{
    // The longest key around such a name, that of a semaphore's place, is within the limit of keys.
    private const int MaxNameBytes = 1000;

    public async Task<IHeldLock> AcquireAsync(string name, CancellationToken cancellationToken) =>
        (await TryAcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    public Task<IHeldLock?> TryAcquireAsync(string name, TimeSpan patience, CancellationToken cancellationToken) =>
        TakeAsync(Contest.OfLock(settings.Keyspace, Checked(name)), patience, cancellationToken);

    public async Task<IHeldLock> AcquireSemaphoreAsync(string name, int places, CancellationToken cancellationToken) =>
        (await TryAcquireSemaphoreAsync(name, places, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    public Task<IHeldLock?> TryAcquireSemaphoreAsync(string name, int places, TimeSpan patience, CancellationToken cancellationToken) =>
        TakeAsync(MultiDcLocks.OfSemaphore(settings.Keyspace, Checked(name), places), patience, cancellationToken);

    public Task<LockHolder?> GetHolderAsync(string name, CancellationToken cancellationToken) =>
        locks.GetHolderAsync(settings.Keyspace, Checked(name), cancellationToken);

    public IMultiDcLocks With(LockOptions options) => locks.WithoutGuards(options ?? throw new ArgumentNullException(nameof(options)));

    private static string Checked(string name) => UnicodeText.ToBytes(name).Length is > 0 and <= MaxNameBytes
        ? name
        : throw new ArgumentException($"a lock's name has 1 to {MaxNameBytes} bytes", nameof(name));

    private async Task<IHeldLock?> TakeAsync(Contest contest, TimeSpan patience, CancellationToken cancellationToken)
    {
        var unguarded = contest with { RaisesGuard = false };
        return await locks.AcquireAsync(unguarded, settings.TimeToLive, patience, settings.Holder, cancellationToken).ConfigureAwait(false);
    }
}
