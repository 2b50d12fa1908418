using Medallion.Threading;
using MultiDc.Client.Integrations;
using MultiDc.Client.Locks;

namespace MultiDc.Medallion;

/// <summary>Maps the library's names and time limits to MultiDc's locks.</summary>
internal sealed class LockProvider(IMultiDcLocks locks, MultiDcLockProviderOptions options, TimeProvider time) : IDistributedLockProvider
{
    public static string PrefixOf(MultiDcLockProviderOptions options) => $"{options.Application}/lock/";

    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new NamedLock(this, KeyText.Join(PrefixOf(options), name, LockWait.MaxNameBytes));
    }

    // Not async: the library's callers expect this exception from the call, and a cancellation from the task.
    private static TimeSpan Checked(TimeSpan timeout) =>
        timeout == Timeout.InfiniteTimeSpan || (timeout >= TimeSpan.Zero && timeout.TotalMilliseconds <= int.MaxValue)
            ? timeout
            : throw new ArgumentOutOfRangeException(nameof(timeout), timeout, $"Use 0 to {int.MaxValue} ms, or Timeout.InfiniteTimeSpan.");

    private async Task<IDistributedSynchronizationHandle?> TryAcquireAsync(
        string name, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var held = await LockWait.TryAcquireAsync(locks, options.Keyspace, name, timeout, time, cancellationToken).ConfigureAwait(false);
        return held is null ? null : new LockHandle(held);
    }

    private async Task<IDistributedSynchronizationHandle> AcquireAsync(
        string name, TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(name, timeout, cancellationToken).ConfigureAwait(false)
        ?? throw new TimeoutException($"Others have held the lock '{name}' for the whole timeout of {timeout}.");

    private sealed class NamedLock(LockProvider provider, string name) : IDistributedLock
    {
        public string Name => name;

        public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
            Blocking.Wait(() => TryAcquireAsync(timeout, cancellationToken).AsTask());

        public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            Blocking.Wait(() => AcquireAsync(timeout, cancellationToken).AsTask());

        public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
            TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
            new(provider.TryAcquireAsync(name, Checked(timeout), cancellationToken));

        public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
            TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            new(provider.AcquireAsync(name, Checked(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken));
    }
}
