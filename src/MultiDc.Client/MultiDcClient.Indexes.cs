using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>What grain indexes need from the client.</summary>
internal sealed partial class MultiDcClient
{
    public TimeSpan DefaultTimeout => options.DefaultTimeout;

    public async Task<ShardPage> ScanShardAsync(ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(request.Limit);
        ArgumentOutOfRangeException.ThrowIfNegative(request.Shard);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(request.Shard, request.Keyspace.ShardCount);
        var patience = WaitTime.Require(timeout ?? options.DefaultTimeout, nameof(timeout));
        var keyspace = request.Keyspace;
        if (keyspace.HasRegisters)
        {
            return ShardPage.Of(new(RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(keyspace.Name, "scans")));
        }

        var shard = keyspace.ShardAt(request.Shard);
        var read = session?.Begin(shard);
        var places = ring.FindPlaces(shard) is { Count: > 0 } now ? now : keyspace.FullPlaces;
        var reply = await router.ScanAsync(shard, places, RequestFor(request), patience, cancellationToken).ConfigureAwait(false);
        read?.Note(reply.Revision);
        if (reply.Rejection is not { } rejection)
        {
            return new(reply.Entries, reply.HasMore, reply.Revision, reply.Trackers ?? []);
        }

        if (rejection.Reason == RejectionReason.UnknownKeyspace)
        {
            // The caller will read the ring next, and this datacenter's copy may not show the split yet.
            await ring.FindSuccessorAsync(keyspace, cancellationToken).ConfigureAwait(false);
        }

        return ShardPage.Of(rejection with { Detail = $"shard {shard}: {rejection.Detail}" });
    }

    private ScanRequest RequestFor(ShardPageRequest page)
    {
        var request = RequestFor(page.Keys) with
        {
            MaxEntries = page.Limit,
            Backwards = page.Backwards,
            MayBeStale = page.MayBeStale,
            KeysOnly = page.KeysOnly,
            HasPriority = hasPriority,
            AllowsFollower = true,
            ReportsTrackers = true,
        };
        if (page.LastKey is not { } last)
        {
            return request;
        }

        return page.Backwards ? request with { Before = last } : request with { After = last };
    }
}
