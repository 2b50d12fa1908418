using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Read-modify-write.</summary>
public sealed partial class MultiDcKeyspace
{
    /// <summary>How often an update tries at most. The pauses between that many attempts add up to about half a minute.</summary>
    public const int MaxUpdateAttempts = 64;

    private const double MaxPauseMilliseconds = 1000;

    /// <summary>
    /// Reads a value, changes it, and writes it if nobody else has written the key meanwhile. Otherwise it begins again after a random
    /// pause. Only one attempt takes effect. The key keeps its time to live, and the value keeps the stored members that
    /// <typeparamref name="T"/> does not declare.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Computes the new value from the present one, which is the type's default if the key is absent. It may run several times.
    /// </param>
    /// <param name="cancellationToken">Cancels the call. The outcome is then unknown.</param>
    /// <returns>The value that was written.</returns>
    /// <exception cref="MultiDcRejectedException">
    /// Nothing has changed. With <see cref="RejectionReason.PreconditionFailed"/>: others were faster <see cref="MaxUpdateAttempts"/>
    /// times.
    /// </exception>
    /// <exception cref="MultiDcOutcomeUnknownException">The update may have happened. So it is not tried again.</exception>
    public Task<T> UpdateAsync<T>(string key, Func<T?, T> update, CancellationToken cancellationToken = default) =>
        UpdateAsync(key, update, null, cancellationToken);

    /// <summary>
    /// Like <see cref="UpdateAsync{T}(string, Func{T, T}, CancellationToken)"/>, and gives the key a new <see cref="TimeToLive"/>. Null:
    /// the key keeps its time.
    /// </summary>
    public Task<T> UpdateAsync<T>(string key, Func<T?, T> update, TimeToLive? timeToLive, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return RetryAsync(key, Change, timeToLive, cancellationToken);

        (T Value, ReadOnlyMemory<byte> Bytes) Change(KeyValueEntry? entry)
        {
            var present = ValueOf<T>(entry);
            var kept = entry is null ? null : MultiDcClientValueExtensions.FindKept(entry, present, Client.ValueSerializer, null);
            var value = update(present);
            return (value, BytesOf(key, value, kept));
        }
    }

    /// <summary>Like <see cref="UpdateAsync{T}(string, Func{T, T}, CancellationToken)"/>, for a value that is plain text.</summary>
    public Task<string> UpdateStringAsync(string key, Func<string?, string> update, CancellationToken cancellationToken = default) =>
        UpdateStringAsync(key, update, null, cancellationToken);

    /// <summary>Like <see cref="UpdateAsync{T}(string, Func{T, T}, TimeToLive?, CancellationToken)"/>, for plain text.</summary>
    public Task<string> UpdateStringAsync(
        string key, Func<string?, string> update, TimeToLive? timeToLive, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return RetryAsync(key, Change, timeToLive, cancellationToken);

        (string Value, ReadOnlyMemory<byte> Bytes) Change(KeyValueEntry? entry)
        {
            var value = update(entry?.ValueText());
            return (value, UnicodeText.ToBytes(value));
        }
    }

    private async Task<T> RetryAsync<T>(
        string key, Func<KeyValueEntry?, (T Value, ReadOnlyMemory<byte> Bytes)> update, TimeToLive? timeToLive,
        CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(MaxPauseMilliseconds));
        for (var attempt = 0; attempt < MaxUpdateAttempts; attempt++)
        {
            if (attempt > 0)
            {
                await Task.Delay(Random.Shared.NextDouble() * backoff.Next(), settings.Time, cancellationToken).ConfigureAwait(true);
            }

            // The function runs in the caller's context, because it may use the state of a grain. A stale read could only lose.
            var entry = await ReadAsync(key, ReadLevel.Linearizable, cancellationToken).ConfigureAwait(true);
            var (value, bytes) = update(entry);
            var put = Do.PutBytes(key, bytes, timeToLive?.Length);
            var step = put is PutOperation plain && entry is not null ? plain with { Lease = entry.Lease } : put;
            if (await TryWriteAsync(step, entry?.ModifyRevision, cancellationToken).ConfigureAwait(true) is not null)
            {
                return value;
            }
        }

        throw new Rejected(
            RejectionReason.PreconditionFailed,
            $"others changed the key during each of {MaxUpdateAttempts} attempts. Use AddAsync for a counter, or give writers own keys")
            .ToException(Name, key);
    }
}
