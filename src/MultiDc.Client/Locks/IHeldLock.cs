using System.Text.Json.Serialization.Metadata;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>A lock, or a place of a semaphore, that this process has acquired. Disposing of it releases it.</summary>
/// <remarks>
/// A process can be paused and lose the lock at any moment. So write the data that it protects with these methods, or with
/// <see cref="Guard"/>.
/// </remarks>
public interface IHeldLock : IAsyncDisposable
{
    /// <inheritdoc cref="DistributedLock.Name"/>
    string Name { get; }

    /// <inheritdoc cref="DistributedLock.Token"/>
    Revision Token { get; }

    /// <inheritdoc cref="DistributedLock.Guard"/>
    Guard Guard => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(IHeldLock)}.{nameof(Guard)}.");

    /// <inheritdoc cref="DistributedLock.StillHeld"/>
    Compare StillHeld { get; }

    /// <inheritdoc cref="DistributedLock.Lost"/>
    CancellationToken Lost { get; }

    /// <inheritdoc cref="DistributedLock.IsHeld"/>
    bool IsHeld => !Lost.IsCancellationRequested;

    /// <inheritdoc cref="DistributedLock.TimeLeft"/>
    TimeSpan TimeLeft => TimeSpan.Zero;

    /// <inheritdoc cref="DistributedLock.PutAsync"/>
    Task<WriteResult> PutAsync(string key, string value, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="DistributedLock.PutValueAsync"/>
    Task<WriteResult> PutValueAsync<T>(
        string key, T value, JsonTypeInfo<T>? json = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        where T : notnull;

    /// <inheritdoc cref="DistributedLock.DeleteAsync"/>
    Task<WriteResult> DeleteAsync(string key, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="DistributedLock.BatchAsync"/>
    Task<WriteResult> BatchAsync(
        IEnumerable<Compare>? conditions, IEnumerable<WriteOperation> then, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="DistributedLock.ReleaseAsync"/>
    Task<WriteResult> ReleaseAsync(CancellationToken cancellationToken = default);
}
