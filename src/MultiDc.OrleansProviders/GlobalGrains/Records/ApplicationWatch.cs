using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>Keeps a silo's view of its application. Watches only say when to read: each view comes from linearizable reads.</summary>
internal sealed partial class ApplicationWatch(ApplicationRecords records, ILogger<ApplicationWatch> logger) : IDisposable
{
    private const int MaxGoneSilos = 10_000;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    // A watch may be served by a replica that is cut off.
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim turn = new(1);
    private readonly ConcurrentDictionary<string, bool> gone = new();
    private volatile ApplicationView view = ApplicationView.Empty;
    private volatile TaskCompletionSource refreshed = NewSignal();
    private volatile TaskCompletionSource changed = NewSignal();
    private long readsBegun;
    private long lastRead;
    private int endedHolds;

    public ApplicationView View => view;

    /// <summary>Grows whenever a restore lets grains continue.</summary>
    public int EndedHolds => Volatile.Read(ref endedHolds);

    /// <summary>Ends with the next view, or when a periodic check has found no reason for one.</summary>
    public Task Refreshed => refreshed.Task;

    /// <summary>Returns a view whose reads began after this call.</summary>
    public async Task<ApplicationView> RefreshAsync(CancellationToken cancellationToken)
    {
        var before = Volatile.Read(ref readsBegun);
        await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (lastRead <= before)
            {
                var number = Interlocked.Increment(ref readsBegun);
                var earlier = view;
                view = await records.ReadAsync(earlier, cancellationToken).ConfigureAwait(false);
                Interlocked.Add(ref endedHolds, earlier.Holds.Keys.Except(view.Holds.Keys).Count());
                lastRead = number;
                Interlocked.Exchange(ref refreshed, NewSignal()).SetResult();
            }

            return view;
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>Finds the silo that a claim names. Null only if its lease is certainly gone: an older view may just not know it.</summary>
    public async ValueTask<SiloRecord?> FindSiloAsync(string id, CancellationToken cancellationToken)
    {
        if (view.Silos.TryGetValue(id, out var silo) || gone.ContainsKey(id)
            || (await RefreshAsync(cancellationToken).ConfigureAwait(false)).Silos.TryGetValue(id, out silo))
        {
            return silo;
        }

        if (gone.TryAdd(id, true) && gone.Count > MaxGoneSilos)
        {
            gone.Clear();
        }

        return null;
    }

    public Task RunAsync(CancellationToken stop) => Task.WhenAll(
        ListenAsync(records.Keys.AllGlobal, stop), ListenAsync(ApplicationRecords.AllSilos(records.Keys), stop), KeepFreshAsync(stop));

    public void Dispose() => turn.Dispose();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task ListenAsync(string prefix, CancellationToken stop)
    {
        var statuses = records.Keys.SiloStatus("");

        // The pause does not grow, because a takeover waits for this watch.
        var retry = new Retry(records.Time, RetryPause, RetryPause);
        var loop = new WatchLoop(retry)
        {
            Open = () => Task.FromResult(records.Keyspace.WatchPrefixAsync(prefix, stop)),
            OnBatch = async (batch, isFirst) =>
            {
                // A running refresh may install an older report. With many silos, the periodic one would correct that too late.
                if (view.HasManySilos)
                {
                    await turn.WaitAsync(stop).ConfigureAwait(false);
                    turn.Release();
                }

                if (isFirst || batch.Events.Any(Matters))
                {
                    changed.TrySetResult();
                }

                return true;
            },
            OnBehind = exception => LogNotRead(logger, LogLevel.Debug, exception.Message),
            OnFailure = exception =>
            {
                var level = exception is not MultiDcException && retry.IsNews(exception) ? LogLevel.Warning : LogLevel.Debug;
                LogNotRead(logger, level, exception.Message);
            },
        };
        return loop.RunAsync(stop);

        // A silo's first report names its classes. Later ones matter only during a switch, or if its links have changed.
        bool Matters(WatchEvent change) => view.Settings.Next is not null || change.Entry is null
            || !StoredValue.KeyOf(change.Entry).StartsWith(statuses, StringComparison.Ordinal)
            || !view.Statuses.TryGetValue(StoredValue.KeyOf(change.Entry)[statuses.Length..], out var known)
            || known.Links != StoredValue.JsonOf<SiloReport>(change.Entry).Links;
    }

    private async Task KeepFreshAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var next = changed = NewSignal();
                await RefreshAsync(stop);
                var periods = 0;
                do
                {
                    await next.Task.WaitAsync(RefreshPeriod, records.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
                while (!next.Task.IsCompleted && ++periods < view.PeriodFactor && await ConfirmAsync(stop));
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                // If MultiDc is away for long, the loss of the lease says so.
                var isUsual = exception is MultiDcException;
                LogNotRead(logger, isUsual ? LogLevel.Debug : LogLevel.Warning, exception.Message);
                await Task.Delay(isUsual ? RetryPause : RefreshPeriod, records.Time, stop);
            }
        }
    }

    private async Task<bool> ConfirmAsync(CancellationToken stop)
    {
        if (await records.IsOutdatedAsync(view, stop))
        {
            return false;
        }

        Interlocked.Exchange(ref refreshed, NewSignal()).SetResult();
        return true;
    }

    [LoggerMessage(EventId = 6350, Message = "The records of global grains were not read: {Reason}")]
    private static partial void LogNotRead(ILogger logger, LogLevel level, string reason);
}
