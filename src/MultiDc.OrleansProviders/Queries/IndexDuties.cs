using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries;

/// <summary>Runs the worker of the copy that this silo uses, and audits that copy once for each build of the application.</summary>
/// <param name="index">The index.</param>
/// <param name="shards">Its keyspace, with the queue for background work.</param>
/// <param name="self">This silo.</param>
/// <param name="logger">The log.</param>
internal sealed partial class IndexDuties(AddedIndex index, KeyspaceShards shards, WorkerRecord self, ILogger logger)
{
    // The silo's first activations go first.
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(1);

    // After a crash during the audit, the claim expires, and the next silo that starts repeats the audit.
    private static readonly TimeSpan ClaimLife = TimeSpan.FromHours(1);
    private static readonly TimeSpan RecordLife = TimeSpan.FromDays(30);

    private volatile IndexWorker? worker;

    private TimeProvider Time => index.Storage.Storage.Options.Time;

    public async Task RunAsync(CancellationToken stop)
    {
        Routing.RequestSpans.MarkAsUpkeep();
        while (!stop.IsCancellationRequested)
        {
            var copy = index.Current;
            if (copy.Refusal is { } refusal)
            {
                LogRefusal(logger, refusal);
                return;
            }

            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
            worker = new(copy.Definition, shards, self, Time, logger) { OnMissing = state => index.LeaveAsync(copy, state) };
            var work = Task.WhenAll(worker.RunAsync(ended.Token), AuditBuildAsync(copy, ended.Token));
            await Task.WhenAny(work, copy.Left.Task).ConfigureAwait(false);
            await ended.CancelAsync().ConfigureAwait(false);
            await work.ConfigureAwait(false);
            if (!stop.IsCancellationRequested)
            {
                await worker.ReleaseAsync(stop).ConfigureAwait(false);
            }
        }
    }

    /// <inheritdoc cref="IndexWorker.ReleaseAsync"/>
    public Task ReleaseAsync(CancellationToken cancellationToken) => worker?.ReleaseAsync(cancellationToken) ?? Task.CompletedTask;

    // A new build may bring a new runtime or library, which the fingerprint does not cover. Its silos need not be the worker.
    private async Task AuditBuildAsync(AddedIndex.Copy copy, CancellationToken stop)
    {
        var key = copy.Definition.Keys.AuditOfBuild(index.Fingerprint.Build);
        var audit = new IndexAudit(copy.Definition, shards);
        var isClaimed = false;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                // This also takes the sample, for which the first query would otherwise wait.
                await index.WaitUntilReadyAsync(stop).ConfigureAwait(false);
                await Task.Delay(FirstPause, Time, stop).ConfigureAwait(false);
                isClaimed = isClaimed || await TryClaimAsync(key, stop).ConfigureAwait(false);
                if (!isClaimed || await TryAuditAsync(copy, audit, key, stop).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (Exception exception)
            {
                LogRetrying(logger, copy.Definition.Keys.Id, exception.Message);
            }

            await Task.Delay(RetryPause, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> TryClaimAsync(string key, CancellationToken stop)
    {
        var claim = Do.PutBytes(key, StoredValue.Of([]), ClaimLife);
        return (await shards.Keyspace.BatchAsync([When.Absent(key)], [claim], stop).ConfigureAwait(false)).Succeeded;
    }

    private async Task<bool> TryAuditAsync(AddedIndex.Copy copy, IndexAudit audit, string key, CancellationToken stop)
    {
        if (await audit.RunAsync(stop).ConfigureAwait(false) is not { } found)
        {
            return false;
        }

        if (audit.Missing is { } state)
        {
            await index.LeaveAsync(copy, state).ConfigureAwait(false);
            return true;
        }

        await shards.Keyspace.PutAsync(key, StoredValue.OfJson(found), new TimeToLive(RecordLife), stop).ConfigureAwait(false);
        return true;
    }

    [LoggerMessage(6442, LogLevel.Error, "All queries of an index fail in this silo. {Reason}")]
    private static partial void LogRefusal(ILogger logger, string reason);

    [LoggerMessage(6443, LogLevel.Debug, "The first audit of index {Index} by this build will be retried: {Reason}")]
    private static partial void LogRetrying(ILogger logger, string index, string reason);
}
