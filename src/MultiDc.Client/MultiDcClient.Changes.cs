using MultiDc.Client.Following;

namespace MultiDc.Client;

/// <summary>Copies that are updated on demand.</summary>
internal sealed partial class MultiDcClient : IChangeSource
{
    // The caller can scan instead. That is better than waiting for a lost datacenter, which might have a longer history.
    private static readonly TimeSpan HistoryPatience = TimeSpan.FromSeconds(2);

    public async Task<PrefixChanges> ReadChangesAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, WatchToken? after, int maxEvents, CancellationToken cancellationToken)
    {
        var timeout = WaitTime.Finite(options.DefaultTimeout);
        var (descriptor, unknown) = await ring.FindAsync(keyspace, timeout, cancellationToken).ConfigureAwait(false);
        if (descriptor is null)
        {
            return PrefixChanges.OfGap(unknown!.Detail);
        }

        var reader = new ChangeReader(new SnapshotSource(this, ring, keyspace, HistoryPatience), descriptor, prefix, maxEvents);
        return await Disposal.OrEndedAsync(stop => reader.ReadAsync(after, timeout, stop), router.Ended, cancellationToken)
            .ConfigureAwait(false);
    }
}
