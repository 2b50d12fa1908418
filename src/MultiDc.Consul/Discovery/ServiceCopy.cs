using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Discovery;

/// <summary>
/// The registrations with a prefix, in memory. It needs only the right to read that prefix. While MultiDc does not answer, the last ones
/// stay.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "A source without a timer holds nothing.")]
internal sealed class ServiceCopy(Store store, string prefix) : ICopy
{
    private readonly Lock gate = new();
    private readonly TaskCompletionSource tried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Registry? registry;
    private CancellationTokenSource changed = new();

    public string Prefix => prefix;

    /// <summary>Null until it is loaded.</summary>
    public Registry? Registry => Volatile.Read(ref registry);

    /// <summary>Cancelled at the next change. Take it before you read.</summary>
    public CancellationToken Changed => Volatile.Read(ref changed).Token;

    /// <summary>Why it is not kept up to date. Null if it is.</summary>
    public RefusedException? Problem { get; private set; }

    /// <summary>Completes when the first attempt to read has ended.</summary>
    public Task Tried => tried.Task;

    public async Task<Revision> LoadAsync(CancellationToken cancellationToken)
    {
        var from = (await store.GetAsync(Prefix, ReadLevel.Linearizable)).Revision;
        var loaded = new Registry(0, gate);
        await store.ScanAsync(Prefix, (key, entry) => loaded.Set(key, entry, 0), cancellationToken);
        lock (gate)
        {
            (registry, Problem) = (loaded, null);
            Tell();
        }

        tried.TrySetResult();
        return from;
    }

    public void Apply(WatchBatch batch)
    {
        lock (gate)
        {
            var hasChanged = false;
            foreach (var change in batch.Events)
            {
                hasChanged |= Store.TextOf(change.Key) is { } key && registry!.Set(key, change.Entry, 0) is not null;
            }

            if (hasChanged)
            {
                Tell();
            }
        }
    }

    public void Fail(RefusedException problem)
    {
        Problem = problem;
        tried.TrySetResult();
    }

    private void Tell()
    {
        // Those who are told read again, so they must not run under the lock.
        _ = changed.CancelAsync();
        changed = new();
    }
}
