using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>
/// Gives a silo timers for the marks in its share of the shards. Periodic scans read the nearest replicas, so they send nothing between
/// datacenters and wake no shard. After a change of silos, a scan is linearizable, because it replaces the timers that were lost.
/// </summary>
internal sealed partial class DeadlineWaker(DeadlineTimers timers, KeyspaceShards shards, DeadlineMetrics metrics, ILogger logger)
{
    private const int PageSize = 1000;

    private volatile Situation? known;

    private DeadlineClock Clock => timers.Clock;

    private DeadlineKeys Keys => timers.Store.Keys;

    public async Task RunAsync(CancellationToken stop)
    {
        timers.Current.Start();
        timers.Backlog.Start();
        try
        {
            await Task.WhenAll(RunLoopAsync(ScanCurrentAsync, stop), RunLoopAsync(ScanBacklogAsync, stop)).ConfigureAwait(false);
        }
        finally
        {
            timers.Current.Stop();
            timers.Backlog.Stop();
        }
    }

    [LoggerMessage(6471, LogLevel.Warning, "The scan for due deadlines has failed, so they may run late. It will be retried: {Reason}")]
    private static partial void LogScanFailed(ILogger logger, string reason);

    private static IEnumerable<int> ShardsOf(Scan scan, int round) =>
        Enumerable.Range(0, scan.Keyspace.ShardCount).Where(shard => scan.Share.Includes(shard, round));

    // The loops ask four times a second.
    private Situation Look()
    {
        var (silo, offset) = (timers.Silo, Clock.Offset);
        var (view, lease, holds) = (silo.View, silo.Lease, silo.EndedHolds);
        if (known is { } last && last.View == view && last.Lease == lease && last.EndedHolds == holds && last.Offset == offset)
        {
            return last;
        }

        var scanners = ScanShare.ScannersOf(view);
        var share = ScanShare.Of(scanners, lease);
        var text = share is null ? null : $"{offset} {ScanLoop.Describe(view, holds, scanners.Select(static one => one.Id))}";
        return known = new(view, lease, holds, offset, share, text);
    }

    private Task RunLoopAsync(Func<Scan, Task> scanShards, CancellationToken stop)
    {
        string? confirmed = null;
        var rounds = 0;
        var loop = new ScanLoop(Clock.Time, DeadlineRules.ScanPeriod, () => Look().Text)
        {
            TryScan = (_, _) => TryScanAsync(),
            OnOthersTurn = () => metrics.OverdueSeconds = 0,
        };
        return loop.RunAsync(stop);

        async Task<bool> TryScanAsync()
        {
            if (Look() is not { Share: { } share, Text: { } situation })
            {
                return true;
            }

            try
            {
                // A silo without a share of the former shards would not notice a split.
                shards.Forget();
                var keyspace = await shards.DescribeAsync(stop).ConfigureAwait(false);
                var round = situation == confirmed ? rounds : 0;
                await scanShards(new(situation, share, keyspace, round, Clock.Now, stop)).ConfigureAwait(false);
                confirmed = situation;
                rounds = round + 1;
                return true;
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                LogScanFailed(logger, exception.Message);
                return false;
            }
        }
    }

    private Task ScanCurrentAsync(Scan scan)
    {
        var marks = Keys.Marks(scan.Now - DeadlineRules.Horizon, scan.Now + DeadlineRules.Horizon);
        var queueing = ShardsOf(scan, round: 0).Select(shard => QueueAsync(scan, shard, marks, timers.Current));
        return Task.WhenAll(queueing.Append(MeasureAsync(scan)));
    }

    private Task ScanBacklogAsync(Scan scan)
    {
        var marks = Keys.Marks(0, scan.Now - DeadlineRules.Horizon);
        return Task.WhenAll(ShardsOf(scan, scan.Round).Select(shard => QueueAsync(scan, shard, marks, timers.Backlog)));
    }

    private async Task MeasureAsync(Scan scan)
    {
        var firstPages = await Task.WhenAll(ShardsOf(scan, round: 0).Select(shard =>
            shards.ReadAsync(scan.RequestFor(shard, Keys.Marks(0, scan.Now), limit: 1), scan.Stop))).ConfigureAwait(false);
        var oldest = firstPages.SelectMany(static page => page.Entries).Min(mark => Keys.TimeOf(mark)) ?? scan.Now;
        metrics.OverdueSeconds = TimeSpan.FromMilliseconds(scan.Now - oldest).TotalSeconds;
    }

    // It waits for room in the queue. So a scan reaches every mark, however many deadlines before it keep failing.
    private async Task QueueAsync(Scan scan, int shard, KeyInterval marks, DeadlineQueue queue)
    {
        await foreach (var page in shards.ReadAllAsync(scan.RequestFor(shard, marks, PageSize), scan.Stop).ConfigureAwait(false))
        {
            foreach (var mark in page.Entries)
            {
                var deadline = TryRead(mark);
                while (deadline is not null && !queue.TryAdd(deadline, mark.ModifyRevision.Value))
                {
                    await Task.Delay(ScanLoop.LookPause, Clock.Time, scan.Stop).ConfigureAwait(false);
                    if (Look().Text != scan.Situation)
                    {
                        return;
                    }
                }
            }
        }
    }

    private StoredDeadline? TryRead(KeyValueEntry mark)
    {
        try
        {
            return StoredValue.JsonOf<StoredDeadline>(mark);
        }
        catch (OrleansException unreadable)
        {
            timers.ReportUnreadable(unreadable);
            return null;
        }
    }

    private sealed record Situation(ApplicationView View, string? Lease, int EndedHolds, TimeSpan Offset, ScanShare? Share, string? Text);

    // The round counts the scans that have succeeded in this situation.
    private sealed record Scan(string Situation, ScanShare Share, KeyspaceDescriptor Keyspace, int Round, long Now, CancellationToken Stop)
    {
        public ShardPageRequest RequestFor(int shard, KeyInterval marks, int limit) =>
            new(Keyspace, shard, marks, limit) { MayBeStale = Round > 0 };
    }
}
