using MultiDc.Client;
using MultiDc.Client.Locks;

namespace MultiDc.Client.Integrations;

/// <summary>Waits for a lock as long as another holds it, but not for a MultiDc that is away.</summary>
internal static class LockWait
{
    /// <summary>The longest name of a lock, in bytes. It is part of the stored format.</summary>
    public const int MaxNameBytes = 512;

    // Only the end of a round tells whether MultiDc is away.
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(10);

    /// <returns>Null if others have held the lock for the whole <paramref name="patience"/>, which may be infinite.</returns>
    /// <exception cref="MultiDcException">MultiDc is away, or rejects the lock.</exception>
    public static async Task<IHeldLock?> TryAcquireAsync(
        IMultiDcLocks locks, string keyspace, string name, TimeSpan patience, TimeProvider time, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        var limit = patience == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : patience;
        try
        {
            var left = limit;
            do
            {
                if (await locks.TryAcquireAsync(name, left < Round ? left : Round, cancellationToken).ConfigureAwait(false) is { } held)
                {
                    return held;
                }

                left = limit - time.GetElapsedTime(startedAt);
            }
            while (left > TimeSpan.Zero);

            return null;
        }
        catch (MultiDcUnavailableException exception)
        {
            throw exception.ToException(keyspace, name);
        }
    }
}
