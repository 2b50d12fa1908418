using Microsoft.Extensions.Primitives;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Discovery;

/// <summary>
/// The instances of one service, in an application's memory. It needs only the right to read that service. While MultiDc does not answer,
/// the last ones stay.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "A source without a timer holds nothing.")]
internal sealed class ServiceCopy(Store store, string name) : ICopy
{
    private readonly Lock gate = new();
    private readonly TaskCompletionSource tried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Registry? registry;
    private CancellationTokenSource changed = new();

    public string Prefix { get; } = StoredKeys.OfService(name);

    /// <summary>Completes when the first attempt to read has ended.</summary>
    public Task Tried => tried.Task;

    /// <summary>The instances, and a token that tells when they have changed.</summary>
    public (Instance[] Instances, IChangeToken Changed) Read()
    {
        lock (gate)
        {
            return (registry?.All() ?? [], new CancellationChangeToken(changed.Token));
        }
    }

    public async Task<Revision> LoadAsync(CancellationToken cancellationToken)
    {
        var from = (await store.GetAsync(Prefix, ReadLevel.Linearizable)).Revision;
        var loaded = new Registry(0, gate);
        await store.ScanAsync(Prefix, (key, entry) => loaded.Set(key, entry, 0), cancellationToken);
        lock (gate)
        {
            registry = loaded;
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

    public void Fail(RefusedException problem) => tried.TrySetResult();

    private void Tell()
    {
        // Those who are told read again, so they must not run under the lock.
        _ = changed.CancelAsync();
        changed = new();
    }
}
