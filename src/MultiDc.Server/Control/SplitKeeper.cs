using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;
using MultiDc.Server.Splits;

namespace MultiDc.Server.Control;

/// <summary>
/// Drives splits, begins those by size, and erases old shards. It runs in the silo that leads the ring's shard. So another one takes over
/// within an election, and sealed shards wait no longer than that.
/// </summary>
internal sealed partial class SplitKeeper(
    RingView view, ReplicaReports replicas, RoutedSplitCalls calls, SplitOrders orders, Periods waits, TimeProvider time,
    SplitFailures failures, ILogger<SplitKeeper> logger) : IBackgroundJob
{
    private readonly long startedAt = time.GetTimestamp();
    private readonly SizeTrend trend = new(waits.SplitPatience);
    private Dictionary<(string Name, SplitPhase Phase, ulong Incarnation), Known> known = [];
    private TimeSpan sizedAt;
    private string? lastRefusal;
    private bool isBusy;

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    public TimeSpan? NextPause(Periods periods) => isBusy ? TimeSpan.FromMilliseconds(1) : periods.LocalCheck / (known.Count > 0 ? 4 : 1);

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var ring = view.Ring;
        ForgetOutdatedFailures(ring);

        // All silos note the phases. So the time of old shards does not begin again with each election.
        (isBusy, known) = (false, ring.Keyspaces.Where(static one => one.Split is not null)
            .ToDictionary(KeyOf, one => known.GetValueOrDefault(KeyOf(one)) ?? Note(one)));
        if (ring.Keyspaces.All(static one => one is { Split: null, SplitAtBytes: null }) || !replicas.LeadsRing())
        {
            return;
        }

        foreach (var keyspace in ring.Keyspaces.Where(static one => one.Split is not null))
        {
            await KeepAsync(keyspace, known[KeyOf(keyspace)]).WaitAsync(stoppingToken);
        }

        if (known.Keys.All(static one => one.Phase == SplitPhase.Retired) && Now - sizedAt >= waits.SplitPatience / 10)
        {
            sizedAt = Now;
            await SplitLargeAsync(ring).WaitAsync(stoppingToken);
        }
    }

    public void LogFailure(Exception exception) => LogFailed(logger, exception);

    private static (string Name, SplitPhase Phase, ulong Incarnation) KeyOf(KeyspaceDescriptor keyspace) =>
        (keyspace.Name, keyspace.Split!.Phase, keyspace.Split.Incarnation);

    private void ForgetOutdatedFailures(RingSnapshot ring)
    {
        foreach (var split in known.Keys)
        {
            var isCurrent = ring.TryGetKeyspace(split.Name, out var keyspace) && keyspace.Split is not null && KeyOf(keyspace) == split;
            if (!isCurrent || !replicas.LeadsRing())
            {
                failures.Forget(split.Name);
            }
        }
    }

    private Known Note(KeyspaceDescriptor keyspace)
    {
        var (own, other) = (keyspace.ShardCount, keyspace.Split!.ShardCount);
        LogPhase(logger, keyspace.Name, Math.Min(own, other), Math.Max(own, other), keyspace.Split.Phase);
        return new(Now, new(calls, time));
    }

    private async Task KeepAsync(KeyspaceDescriptor keyspace, Known split)
    {
        if (keyspace.Split!.Phase == SplitPhase.Retired)
        {
            _ = Now - split.Since >= waits.SplitPatience ? await calls.ChangeRingAsync(ring => ring.WithSplitEnded(keyspace)) : null;
            return;
        }

        string? obstacle;
        try
        {
            obstacle = await split.Driver.StepAsync(keyspace.Name);
        }
        catch (Exception exception)
        {
            failures.StepFailed(keyspace.Name, $"{exception.GetType().Name}: {exception.Message}");
            throw;
        }

        if (obstacle is null)
        {
            isBusy = true;
            failures.Forget(keyspace.Name);
            return;
        }

        failures.StepFailed(keyspace.Name, obstacle);
        if (obstacle != split.Obstacle)
        {
            LogWaits(logger, keyspace.Name, split.Obstacle = obstacle);
        }
    }

    private async Task SplitLargeAsync(RingSnapshot ring)
    {
        var sizes = await SplitDriver.AllAsync(
            ring.Keyspaces.Where(static one => one.SplitAtBytes is not null),
            async one => (one, Array.ConvertAll(await calls.LookAsync(one), static shard => shard?.Bytes)), atOnce: 8);
        var refusals = new List<string>();
        foreach (var large in trend.Next(sizes, Now))
        {
            if (large.HasTransactions && large.ShardCount is <= TransactionLimits.MaxShards and > TransactionLimits.MaxShards / 2)
            {
                refusals.Add($"transactions of '{large.Name}' could then span too many shards. If they do not, split it by hand");
                continue;
            }

            if ((await orders.BeginAutomaticAsync(large)).Failure is not Rejected no)
            {
                return;
            }

            refusals.Add(no.Detail);
        }

        if (refusals.Count > 0 && refusals[0] != lastRefusal)
        {
            LogRefused(logger, lastRefusal = refusals[0]);
        }
    }

    [LoggerMessage(7311, LogLevel.Information, "The split of keyspace '{Keyspace}' from {Parents} to {Children} shards: {Phase}")]
    private static partial void LogPhase(ILogger logger, string keyspace, int parents, int children, SplitPhase phase);

    [LoggerMessage(7312, LogLevel.Information, "The split of keyspace '{Keyspace}' waits: {Obstacle}")]
    private static partial void LogWaits(ILogger logger, string keyspace, string obstacle);

    [LoggerMessage(7313, LogLevel.Warning, "Its shards are above --split-at, but {Refusal}")]
    private static partial void LogRefused(ILogger logger, string refusal);

    [LoggerMessage(7314, LogLevel.Warning, "A step of a split has failed, and is repeated")]
    private static partial void LogFailed(ILogger logger, Exception exception);

    private sealed record Known(TimeSpan Since, SplitDriver Driver)
    {
        public string? Obstacle { get; set; }
    }
}
