using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>The way of one keyspace's bundles to one datacenter. It decides whether there are any, and makes their calls.</summary>
internal sealed partial class BundleWay
{
    // One silo takes all bundles. If it fails, the others can still serve their shards.
    private static readonly TimeSpan TimeClosed = TimeSpan.FromSeconds(10);

    private readonly TimeSpan attemptTimeout;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private readonly ShardRouterMetrics? metrics;
    private readonly Abstention closed;
    private volatile bool hasSeveralShards;

    public BundleWay(
        WriteKind writes, ReadKind reads, TimeSpan attemptTimeout, TimeProvider time, ILogger logger, ShardRouterMetrics? metrics)
    {
        (this.time, this.logger, this.metrics) = (time, logger, metrics);
        this.attemptTimeout = attemptTimeout;
        closed = new(time);
        Writes = new(writes, this, time);
        Reads = new(reads, this, time);
    }

    public BundleBatcher<WriteRequest, WriteResult> Writes { get; }

    public BundleBatcher<ReadRequest, ReadResult> Reads { get; }

    /// <summary>Opens the way. A keyspace of one shard has nothing to bundle.</summary>
    public void NoteSeveralShards() => hasSeveralShards = true;

    public bool IsOpen(IDatacenterLink link) => hasSeveralShards && link.System is { TakesBundles: true } && !closed.IsOn;

    /// <summary>The grain that takes bundles. Null if there is none now, for example because another datacenter relays the calls.</summary>
    public IBundleGrain? FindGrain(IDatacenterLink link)
    {
        try
        {
            return link.TryGetGrain<IBundleGrain>(link.Datacenter.Value, out var grain) ? grain : null;
        }
        catch (ArgumentException exception)
        {
            // Orleans' client has not heard of the grain yet, because the silos were upgraded a moment ago.
            Close(exception.Message);
            return null;
        }
    }

    /// <summary>Sends a bundle. If that fails, or its reply is late, further requests go to their replicas for a while.</summary>
    public async Task<BundleReply> SendAsync(IBundleGrain grain, Bundle bundle, TimeSpan roundTrip)
    {
        metrics?.Calls.Add(1);
        using var late = time.CreateTimer(
            static self => ((BundleWay)self!).Close("a bundle has had no reply in time"), this,
            new RetryRules(attemptTimeout, roundTrip).Usual, Timeout.InfiniteTimeSpan);
        try
        {
            return await grain.SendAsync(bundle).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            Close(exception.Message);
            throw;
        }
    }

    public Task<BundleReply> CollectAsync(IBundleGrain grain, Guid rest)
    {
        metrics?.Calls.Add(1);
        return grain.CollectAsync(rest);
    }

    private void Close(string reason)
    {
        closed.Begin(TimeClosed);
        LogClosed(logger, reason);
    }

    [LoggerMessage(3030, LogLevel.Debug, "Each shard gets calls of its own for a while: {Reason}")]
    private static partial void LogClosed(ILogger logger, string reason);
}
