using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Asks all datacenters regularly how they are: each second while somebody watches, or somebody catches up after an outage.
/// Otherwise it asks rarely, for the last known numbers. It begins with the first call of <see cref="Start"/>, and then runs the collector
/// of history too. All viewers share what it finds.
/// </summary>
internal sealed partial class SystemWatch(
    IDatacenterLinks links, RingView policies, SiloAuthenticator gate, HistoryCollector history, IOptions<MultiDcOptions> options,
    IMeterFactory? meters, TimeProvider time, ILogger<SystemWatch> logger) : IAsyncDisposable
{
    /// <summary>The most viewers at a time.</summary>
    public const int MaxViewers = 100;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IdlePeriod = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource stopping = new();
    private readonly Lock starting = new();
    private Task running = Task.CompletedTask;
    private Meter? meter;
    private bool isStarted;
    private int viewers;
    private volatile Seen? current;
    private volatile TaskCompletionSource next = New();
    private volatile TaskCompletionSource attention = New();

    /// <summary>What the watch has found.</summary>
    /// <param name="Picture">What the silos have reported.</param>
    /// <param name="Overview">The same for operators.</param>
    internal sealed record Seen(SystemPicture Picture, SystemOverview Overview)
    {
        /// <summary>The overview as JSON, which all viewers get.</summary>
        public ReadOnlyMemory<byte> Json => json ??= JsonSerializer.SerializeToUtf8Bytes(Overview, OverviewJson.Default.SystemOverview);

        private byte[]? json;
    }

    /// <summary>The last result. Null if there is none yet.</summary>
    public Seen? Current => current;

    /// <summary>Begins to ask, unless it has begun.</summary>
    public void Start()
    {
        lock (starting)
        {
            if (!isStarted && !stopping.IsCancellationRequested)
            {
                var own = new MeterOptions("MultiDc");
                meter = meters?.Create(own) ?? new Meter(own);
                meter.CreateObservableGauge(
                    "multidc.datacenter.dispensable", () => ObserveAll(static one => one.IsDispensable ? 1 : 0), null,
                    "1 if every shard stays available without this datacenter, otherwise 0. Reported only by silos with a console.");
                meter.CreateObservableGauge(
                    "multidc.datacenter.behind", () => ObserveAll(static one => one.Answers ? (long)one.Behind : null), "{entry}",
                    "The largest replication lag in a datacenter, in log entries. Reported only by silos with a console.");
                meter.CreateObservableGauge(
                    "multidc.shard.unavailable", ObserveUnavailable, "{shard}",
                    "Shards that are unavailable because no leader reaches a majority. Reported only by silos with a console.");
                (isStarted, running) = (true, Task.WhenAll(
                    Task.Run(RunAsync), Task.Run(() => history.RunAsync(() => attention.TrySetResult(), stopping.Token))));
            }
        }
    }

    /// <summary>Has the datacenters asked now, and returns the next result. If they cannot be asked, it does not end.</summary>
    public async Task<SystemPicture> LookAgainAsync()
    {
        var following = next.Task;
        Start();
        attention.TrySetResult();
        await following;
        return current!.Picture;
    }

    /// <summary>The last picture if it is fresh, otherwise the next one. Null if none comes in time.</summary>
    public async Task<SystemPicture?> LookIfOldAsync(CancellationToken cancellationToken)
    {
        if (current is { } seen && IsFresh(seen))
        {
            return seen.Picture;
        }

        try
        {
            // The web face answers before the silo has started.
            return !Volatile.Read(ref isStarted) ? null : await LookAgainAsync().WaitAsync(2 * Fresh, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Takes a place among the viewers. False if there is none.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref viewers) > MaxViewers)
        {
            Interlocked.Decrement(ref viewers);
            return false;
        }

        attention.TrySetResult();
        return true;
    }

    /// <summary>Gives the place back.</summary>
    public void Leave() => Interlocked.Decrement(ref viewers);

    /// <summary>Returns the last result unless it is old, and then each new one. Who is slow misses some.</summary>
    public async IAsyncEnumerable<Seen> WatchAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopping.Token);
        for (var isFirst = true; !either.IsCancellationRequested; isFirst = false)
        {
            var following = next.Task;
            if (current is { } now && (!isFirst || IsFresh(now)))
            {
                yield return now;
            }

            await following.WaitAsync(either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (starting)
        {
            if (stopping.IsCancellationRequested)
            {
                return;
            }

            stopping.Cancel();
        }

        await running;
        stopping.Dispose();
        meter?.Dispose();
    }

    private IEnumerable<Measurement<long>> ObserveAll(Func<DatacenterOverview, long?> read) =>
        (Observe()?.Overview.Datacenters ?? []).Where(one => read(one) is not null)
            .Select(one => new Measurement<long>(read(one)!.Value, new KeyValuePair<string, object?>("datacenter", one.Name)));

    private IEnumerable<Measurement<int>> ObserveUnavailable() => Observe() is { } seen ? [new(seen.Picture.Table.Unavailable)] : [];

    // Whoever reads the metrics regularly gets the state of his last reading, or none if it is too old.
    private Seen? Observe()
    {
        attention.TrySetResult();
        return current is { } seen && AgeOf(seen) <= 2 * IdlePeriod ? seen : null;
    }

    private bool IsFresh(Seen seen) => AgeOf(seen) <= Fresh;

    // After the clock was set back, a result from the future counts as old.
    private TimeSpan AgeOf(Seen seen) => (time.GetUtcNow() - seen.Overview.At).Duration();

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RunAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            var called = attention = New();
            try
            {
                await LookAsync();
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                LogNotSeen(logger, exception);
            }
            catch (Exception)
            {
                // The silo stops, and has ended the calls.
                return;
            }

            if (Volatile.Read(ref viewers) > 0 || history.AwaitsCatchingUp)
            {
                await Task.Delay(Period, time, stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else
            {
                await called.Task.WaitAsync(IdlePeriod, time, stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task LookAsync()
    {
        var before = current?.Picture;
        var told = await AskAllAsync(before);

        // After this process has stood still, its connections are lost. That says nothing about the others.
        while (told.Datacenters.Any(one => one.Report is null && before?.Answers(new(one.Name.Value)) == true) && history.IsAfterStall
            && !stopping.IsCancellationRequested)
        {
            await Task.Delay(Period / 4, time, stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            told = await AskAllAsync(before);
        }

        var now = told.After(before);
        history.Learn(now);
        current = new(now, SystemOverview.Of(
            options.Value.ClusterId, links.Local, before, now, history.Archive.Story, history.FindLastHeard));
        var waiting = next;
        next = New();
        waiting.TrySetResult();
    }

    private async Task<SystemPicture> AskAllAsync(SystemPicture? before)
    {
        // Silos answer at once or late, but count when they are asked.
        var askedAt = time.GetUtcNow();
        var datacenters = await Task.WhenAll(links.Datacenters.Order().Select(
            datacenter => AskAsync(datacenter, before?.Datacenters.FirstOrDefault(one => one.Name == datacenter)?.Report)));
        return new(askedAt, policies.Ring, [.. datacenters]);
    }

    private async Task<DatacenterPicture> AskAsync(DatacenterId datacenter, DatacenterReport? before)
    {
        try
        {
            if (!links.TryGetLink(datacenter, out var link) || !link.IsUp
                || !link.TryGetGrain<IDatacenterReportGrain>(datacenter.Value, out var grain))
            {
                return new(datacenter, null, link?.Trouble);
            }

            ImmutableArray<ReportMark> marks = [.. (before?.Silos ?? []).Select(static silo => silo.Changes.Mark)];
            var report = await grain.ReportAsync(marks, Volatile.Read(ref viewers) > 0, gate.Own).WaitAsync(Patience, time, stopping.Token);
            return report.Silos.IsEmpty ? new(datacenter, null, "none of its silos answers") : new(datacenter, report.After(before), null);
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            return new(datacenter, null, exception switch
            {
                TimeoutException => "it does not answer in time",

                // Orleans does not know the grain there.
                ArgumentException => "its silos are not ready",
                _ => exception.Message,
            });
        }
    }

    [LoggerMessage(1250, LogLevel.Warning, "Cannot find out how the system is")]
    private static partial void LogNotSeen(ILogger logger, Exception exception);
}
