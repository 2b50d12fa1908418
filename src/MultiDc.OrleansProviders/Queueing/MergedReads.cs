using System.Collections.Concurrent;

namespace MultiDc.OrleansProviders.Queueing;

/// <summary>
/// Lets equal reads that wait share one request. A read joins only a request that was not sent yet, so it sees all writes that ended
/// before it began. Each still waits for its own turn, with its own time limit.
/// </summary>
internal sealed class MergedReads<T>(CallQueue queue, int weight, Func<T, bool> isOverloaded, Func<string, T> refuse)
{
    private readonly ConcurrentDictionary<string, Lazy<Task<T>>> unsent = new();

    /// <param name="name">Equal for equal reads.</param>
    /// <param name="kind">Decides its turn.</param>
    /// <param name="read">Sends the request. No caller may cancel it, because others may need it.</param>
    /// <param name="cancellationToken">Ends the wait of this caller.</param>
    public async Task<T> ReadAsync(string name, CallKind kind, Func<Task<T>> read, CancellationToken cancellationToken)
    {
        var shared = unsent.GetOrAdd(name, new Lazy<Task<T>>(() =>
        {
            unsent.TryRemove(name, out _);
            return read();
        }));
        var attempts = 0;
        try
        {
            return await queue.RunAsync(kind, weight, SendAsync, isOverloaded, refuse, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            unsent.TryRemove(new(name, shared));
        }

        Task<T> SendAsync() => (attempts++ == 0 ? shared.Value : read()).WaitAsync(cancellationToken);
    }
}
