using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Exact cuts.</summary>
internal sealed partial class MultiDcClient
{
    public async Task<KeyspaceCut> FindCutAsync(IEnumerable<string> keyspaces, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keyspaces);
        var deadline = new Deadline(time, timeout ?? options.DefaultTimeout);
        var patience = deadline.Remaining;
        var descriptors = new List<KeyspaceDescriptor>();
        foreach (var name in keyspaces)
        {
            var (found, unknown) = await ring.FindAsync(name, patience, cancellationToken).ConfigureAwait(false);
            if (found is null)
            {
                return KeyspaceCut.Refused(unknown!.Reason, unknown.Detail);
            }

            if (found.HasRegisters)
            {
                return KeyspaceCut.Refused(RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(name, "consistent snapshots"));
            }

            descriptors.Add(found);
        }

        var search = new CutSearch(descriptors, LookAsync, time, jitter);
        var cut = await Disposal.OrEndedAsync(stop => search.RunAsync(patience, stop), router.Ended, cancellationToken)
            .ConfigureAwait(false);
        if (cut.Rejection is { Reason: RejectionReason.UnknownKeyspace })
        {
            // The next call then finds the keyspace that has the name now.
            var now = await ring.RefreshAsync(cancellationToken).ConfigureAwait(false);
            if (now?.Keyspaces.Any(one => descriptors.Exists(old => one.DescendsFrom(old.Group))) == true)
            {
                return await FindCutAsync(descriptors.Select(static one => one.Name), deadline.Remaining, cancellationToken)
                    .ConfigureAwait(false);
            }
        }

        return cut;
    }

    private Task<ScanReply> LookAsync(
        KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var shard = keyspace.ShardAt(number);
        var places = ring.FindPlaces(shard) is { Count: > 0 } now ? now : keyspace.FullPlaces;
        return router.ScanAsync(shard, places, step, timeout, cancellationToken);
    }
}
