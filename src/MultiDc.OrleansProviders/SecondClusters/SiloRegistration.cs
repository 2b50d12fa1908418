using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>Keeps this silo's record in one keyspace. Whenever the record is new, the silo first looks for rivals.</summary>
internal sealed partial class SiloRegistration(
    ApplicationRecords records, RunningSilo candidate, Func<RivalSearch> newSearch, ILogger logger, CancellationToken stop)
{
    private readonly string key = records.Keys.RunningSilo(Guid.NewGuid());
    private readonly Lock gate = new();
    private Task? attempt;
    private volatile bool isStored;
    private bool hasWarned;

    /// <summary>Completes when the silo is admitted. Callers share an attempt, and one that MultiDc has not served is repeated.</summary>
    /// <exception cref="OrleansConfigurationException">Another cluster runs. That is final.</exception>
    public Task JoinAsync()
    {
        lock (gate)
        {
            if (attempt is null or { IsCanceled: true } or { Exception.InnerException: not (null or OrleansConfigurationException) })
            {
                attempt = Task.Run(RegisterAsync, stop);
            }

            return attempt;
        }
    }

    /// <summary>Ends only with a refusal, or when the silo stops.</summary>
    public async Task KeepAsync()
    {
        var hasFailed = false;
        while (true)
        {
            try
            {
                await JoinAsync().ConfigureAwait(false);
                await Task.Delay(RunningSilo.RenewalPeriod, records.Time, stop).ConfigureAwait(false);
                if (!await TryKeepRecordAsync().ConfigureAwait(false))
                {
                    lock (gate)
                    {
                        attempt = null;
                    }
                }

                hasFailed = false;
            }
            catch (Exception exception) when (exception is not OrleansConfigurationException && !stop.IsCancellationRequested)
            {
                LogNotStored(logger, hasFailed ? LogLevel.Debug : LogLevel.Information, records.Keyspace.Name, exception.Message);
                hasFailed = true;
                await Task.Delay(RivalSearch.Pause, records.Time, stop).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Spares the next cluster the wait for the record's expiry.</summary>
    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (Interlocked.Exchange(ref isStored, false) && !cancellationToken.IsCancellationRequested)
            {
                await records.Keyspace.DeleteAsync(key, cancellationToken)
                    .WaitAsync(RunningSilo.RenewalPeriod, records.Time, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is MultiDcException or TimeoutException or OperationCanceledException)
        {
            LogNotStored(logger, LogLevel.Debug, records.Keyspace.Name, exception.Message);
        }
    }

    // The shard is full, or the user may not write.
    private static bool AllowsOnlyReads(MultiDcRejectedException refusal) =>
        refusal.Reason is RejectionReason.QuotaExceeded or RejectionReason.LimitReached or RejectionReason.AccessDenied;

    private async Task RegisterAsync()
    {
        try
        {
            do
            {
                await records.Keyspace.BatchAsync([Put(isAdmitted: false)], stop).ConfigureAwait(false);
                isStored = true;
            }
            while (!await TryOutlastRivalsAsync().ConfigureAwait(false));
        }
        catch (OrleansConfigurationException)
        {
            await LeaveAsync(stop).ConfigureAwait(false);
            throw;
        }
        catch (MultiDcRejectedException refusal) when (AllowsOnlyReads(refusal))
        {
            // Other silos cannot see this one, so it repeats the search in place of each renewal.
            await OutlastRivalsWithoutRecordAsync().ConfigureAwait(false);
            if (!Interlocked.Exchange(ref hasWarned, true))
            {
                LogRefusedRecord(logger, records.Keyspace.Name, refusal.Message);
            }
        }
    }

    private async Task OutlastRivalsWithoutRecordAsync()
    {
        var search = newSearch();
        while (!await search.StepAsync(key, stop).ConfigureAwait(false))
        {
            await Task.Delay(RivalSearch.Pause, records.Time, stop).ConfigureAwait(false);
        }
    }

    // False if the record has been lost meanwhile, so that another silo may have missed it.
    private async Task<bool> TryOutlastRivalsAsync()
    {
        var search = newSearch();
        while (!await search.StepAsync(key, stop).ConfigureAwait(false))
        {
            await Task.Delay(RivalSearch.Pause, records.Time, stop).ConfigureAwait(false);
            if (!await TryRenewAsync(isAdmitted: false).ConfigureAwait(false))
            {
                return false;
            }
        }

        return await TryRenewAsync(isAdmitted: true).ConfigureAwait(false);
    }

    private async Task<bool> TryKeepRecordAsync()
    {
        try
        {
            return await TryRenewAsync(isAdmitted: true).ConfigureAwait(false);
        }
        catch (MultiDcRejectedException refusal) when (AllowsOnlyReads(refusal))
        {
            return false;
        }
    }

    private async Task<bool> TryRenewAsync(bool isAdmitted) =>
        (await records.Keyspace.BatchAsync([When.Exists(key)], [Put(isAdmitted)], stop).ConfigureAwait(false)).Succeeded;

    private WriteOperation Put(bool isAdmitted) =>
        Do.PutBytes(key, StoredValue.OfJson(candidate with { IsAdmitted = isAdmitted }), RunningSilo.TimeToLive);

    [LoggerMessage(EventId = 6392, Message = "This silo's record in keyspace {Keyspace} was not updated: {Reason}")]
    private static partial void LogNotStored(ILogger logger, LogLevel level, string keyspace, string reason);

    [LoggerMessage(
        6395, LogLevel.Warning,
        "Keyspace {Keyspace} refuses this silo's record, so another cluster of the application could start and make this one stop. "
        + "Make room in the keyspace, or grant the permission: {Reason}")]
    private static partial void LogRefusedRecord(ILogger logger, string keyspace, string reason);
}
