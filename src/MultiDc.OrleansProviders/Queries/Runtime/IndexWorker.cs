using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>
/// Builds, repairs and audits a copy of an index while this silo has its worker key. That key only avoids duplicate work, so two workers do
/// no harm. It is not a lock, because locks need a permission outside the application's prefix.
/// </summary>
/// <param name="index">The index.</param>
/// <param name="shards">Its keyspace.</param>
/// <param name="self">This silo.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class IndexWorker(
    IndexDefinition index, KeyspaceShards shards, WorkerRecord self, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan ClaimLife = TimeSpan.FromSeconds(10);

    // A replica that is cut off would never show any work.
    private const int StalePasses = 30;

    // Passes that find no work take about a tenth of the time.
    private const int RestFactor = 10;

    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ClaimPeriod = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan IdlePause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestIdlePause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan AuditCheckPeriod = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan AuditPeriod = TimeSpan.FromDays(1);

    private readonly Lock gate = new();
    private volatile WorkerRecord report = self;
    private long? warnedAt;

    /// <summary>Gets the key of a state that has neither its entry nor a mark.</summary>
    public required Func<string, Task> OnMissing { get; init; }

    private MultiDcKeyspace Keyspace => shards.Keyspace;

    /// <summary>Runs until it is stopped, and then lets another silo take over.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        Routing.RequestSpans.MarkAsUpkeep();
        var pauses = new Backoff(FirstRetry, ClaimPeriod);
        while (!stop.IsCancellationRequested)
        {
            if (await TryClaimAsync(ReadLevel.Local, stop).ConfigureAwait(false) == true)
            {
                await WorkAsync(stop).ConfigureAwait(false);
            }

            await PauseAsync(pauses.Next(), stop).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the worker key if this silo has it. Otherwise the key would expire.</summary>
    public async Task ReleaseAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (await Keyspace.GetEntryAsync(index.Keys.Worker, cancellationToken).ConfigureAwait(false) is { } entry && IsOwn(entry))
            {
                await Keyspace.TryDeleteAsync(index.Keys.Worker, entry.ModifyRevision, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is MultiDcException or OperationCanceledException or ObjectDisposedException)
        {
            LogRetrying(logger, index.Keys.Id, exception.Message);
        }
    }

    private async Task WorkAsync(CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var work = Task.WhenAll(KeepUpAsync(ended.Token), AuditDailyAsync(ended.Token), DropUnusedCopiesAsync(ended.Token));
        do
        {
            await PauseAsync(ClaimPeriod, stop).ConfigureAwait(false);
        }
        while (!stop.IsCancellationRequested && await TryClaimAsync(ReadLevel.Linearizable, stop).ConfigureAwait(false) != false);

        await ended.CancelAsync().ConfigureAwait(false);

        // A selector may hang, and must not keep the silo from stopping.
        await work.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Null if MultiDc has not answered.
    private async Task<bool?> TryClaimAsync(ReadLevel level, CancellationToken stop)
    {
        try
        {
            var key = index.Keys.Worker;
            var present = await Keyspace.WithReadLevel(level).GetEntryAsync(key, stop).ConfigureAwait(false);
            if (present is not null && !IsOwn(present))
            {
                return false;
            }

            var put = Do.PutBytes(key, StoredValue.OfJson(report), ClaimLife);
            return (await Keyspace.BatchAsync([Conditions.Unchanged(key, present)], [put], stop).ConfigureAwait(false)).Succeeded;
        }
        catch (MultiDcRejectedException full) when (full.Reason == RejectionReason.QuotaExceeded)
        {
            // No silo can have the key, but the other shards still need a worker.
            Report(full, stop);
            return true;
        }
        catch (Exception exception)
        {
            Report(exception, stop);
            return null;
        }
    }

    // A key that does not expire has no worker. An operator or a restore has written it.
    private bool IsOwn(KeyValueEntry entry) =>
        entry.Lease.IsNone || entry.Value.Span.IndexOf(System.Text.Encoding.UTF8.GetBytes(report.Id.ToString())) >= 0;

    private async Task KeepUpAsync(CancellationToken stop)
    {
        await Task.Yield();
        var upkeep = new IndexUpkeep(index, shards);
        for (var pass = 0; !stop.IsCancellationRequested; pass = (pass + 1) % StalePasses)
        {
            var startedAt = time.GetTimestamp();
            var pause = IdlePause;
            try
            {
                var result = await upkeep.RunAsync(mayBeStale: pass > 0, stop).ConfigureAwait(false);
                report = report with { Problem = result.Unreadable, HasUnreadableState = result.Unreadable is not null };
                Warn(result.Unreadable);
                pause = result.HasWorked ? BusyPause : RestAfter(time.GetElapsedTime(startedAt), result);
            }
            catch (Exception exception)
            {
                report = report with { Problem = exception.Message, HasUnreadableState = false };
                Report(exception, stop);
                shards.Forget();
            }

            await PauseAsync(pause, stop).ConfigureAwait(false);
        }
    }

    // Queries wait for a reset or a burst of marks to be noticed, so only an index that is broken anyway rests for long.
    private static TimeSpan RestAfter(TimeSpan pass, UpkeepResult result)
    {
        var longest = result.Unreadable is null ? LongestIdlePause : LongestRest;
        return new(Math.Clamp(RestFactor * pass.Ticks, IdlePause.Ticks, longest.Ticks));
    }

    private async Task AuditDailyAsync(CancellationToken stop)
    {
        IndexAudit? unfinished = null;
        await PauseAsync(AuditCheckPeriod, stop).ConfigureAwait(false);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                if (await Keyspace.GetEntryAsync(index.Keys.Audit, stop).ConfigureAwait(false) is null
                    && await (unfinished ??= new(index, shards)).RunAsync(stop).ConfigureAwait(false) is { } found)
                {
                    await RecordAsync(found, unfinished.Missing, stop).ConfigureAwait(false);
                    unfinished = null;
                }
            }
            catch (Exception exception)
            {
                Report(exception, stop);
            }

            await PauseAsync(unfinished is null ? AuditCheckPeriod : LongestRest, stop).ConfigureAwait(false);
        }
    }

    private async Task RecordAsync(AuditRecord found, string? missing, CancellationToken stop)
    {
        await Keyspace.PutAsync(index.Keys.Audit, StoredValue.OfJson(found), new TimeToLive(AuditPeriod), stop).ConfigureAwait(false);
        if (missing is not null)
        {
            await OnMissing(missing).ConfigureAwait(false);
        }
    }

    private async Task DropUnusedCopiesAsync(CancellationToken stop)
    {
        var copies = new UnusedCopies(index, Keyspace, time);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                foreach (var dropped in await copies.DropAsync(stop).ConfigureAwait(false))
                {
                    LogDropped(logger, dropped);
                }
            }
            catch (Exception exception)
            {
                LogRetrying(logger, index.Keys.Id, exception.Message);
            }

            await PauseAsync(UnusedCopies.Period, stop).ConfigureAwait(false);
        }
    }

    private void Report(Exception exception, CancellationToken stop)
    {
        if (stop.IsCancellationRequested || exception is MultiDcOutcomeUnknownException or MultiDcRejectedException { IsTransient: true }
            or MultiDcRejectedException { Reason: RejectionReason.UnknownKeyspace })
        {
            LogRetrying(logger, index.Keys.Id, exception.Message);
            return;
        }

        Warn(exception.Message);
    }

    private void Warn(string? reason)
    {
        lock (gate)
        {
            if (reason is not null && (warnedAt is not { } at || time.GetElapsedTime(at) >= WarningPeriod))
            {
                warnedAt = time.GetTimestamp();
                LogStuck(logger, index.Keys.Id, reason);
            }
        }
    }

    private async Task PauseAsync(TimeSpan pause, CancellationToken stop) =>
        await Task.Delay(pause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    [LoggerMessage(6346, LogLevel.Debug, "The upkeep of index {Index} will be retried: {Reason}")]
    private static partial void LogRetrying(ILogger logger, string index, string reason);

    [LoggerMessage(6344, LogLevel.Warning,
        "Index {Index} cannot be brought up to date, so its queries may fail. The silo keeps retrying. {Reason}")]
    private static partial void LogStuck(ILogger logger, string index, string reason);

    [LoggerMessage(6444, LogLevel.Information, "The copy {Index} of an index was dropped, because no silo uses it any more")]
    private static partial void LogDropped(ILogger logger, string index);
}
