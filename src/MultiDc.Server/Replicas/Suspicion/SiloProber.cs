using Microsoft.Extensions.Hosting;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>
/// Ticks the <see cref="HealthMonitor"/> and carries out its duties. It does not wait for an answer before the next ping, so a slow link
/// shows as soon as a silent one.
/// </summary>
internal sealed partial class SiloProber(
    HealthMonitor monitor, HealthSettings settings, PingTargets targets, SiloLoad load, IReplicaStore store, LocalReplicas replicas,
    TimeProvider time, ReplicaMetrics metrics, ILogger<SiloProber> logger) : BackgroundService
{
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(10);

    private readonly long startedAt = time.GetTimestamp();
    private Task probe = Task.CompletedTask;

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            Tick();

            // The timer runs on the thread pool, like the answers. So it is as late as they are, if the cause is in this process.
            await Task.Delay(settings.Tick, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Tick()
    {
        var all = targets.Find();
        var verdictBefore = monitor.Report.Verdict;
        var keptLeaders = monitor.KeepsLeaders;
        var now = Now;
        var duties = monitor.Tick(all.ConvertAll(static target => target.Link), load.Timer.Read(), now, load.HasBacklog);
        foreach (var target in all.Where(target => duties.Pings.Contains(target.Link.Peer)))
        {
            _ = PingAsync(target, now);
        }

        if (duties.ProbesStore && probe.IsCompleted && store.Health == StoreHealth.Ok)
        {
            probe = ProbeStoreAsync();
            load.Timer.Watch(probe);
        }

        if (duties.WakesReplicas)
        {
            replicas.Wake();
        }

        foreach (var datacenter in duties.NewlyLate)
        {
            metrics.Suspicions.Add(1, new KeyValuePair<string, object?>("datacenter", datacenter.Value));
            LogSuspected(logger, datacenter);
        }

        LogChanges(verdictBefore, keptLeaders);
    }

    private void LogChanges(Degradation? before, bool keptLeaders)
    {
        var verdict = monitor.Report.Verdict;
        if (before is null && verdict is not null)
        {
            var consequence = settings.Options.AvoidDegradedSilos
                ? "Its leaders move to other silos until it has recovered"
                : "It keeps its leaders, because MultiDc:AvoidDegradedSilos is false";
            LogDegraded(logger, verdict.Describe(), consequence);
        }
        else if (before is not null && verdict is null)
        {
            LogRecovered(logger, settings.Silo);
        }

        if (monitor.KeepsLeaders && !keptLeaders)
        {
            LogOverloaded(logger, settings.Silo);
        }
    }

    private async Task PingAsync(PingTarget target, TimeSpan sentAt)
    {
        var peer = target.Link.Peer;
        try
        {
            var ping = target.PingAsync();
            ping.Ignore();
            var report = await ping.WaitAsync(PingTimeout, time).ConfigureAwait(false);
            monitor.Answered(peer, sentAt, report, Now);
        }
        catch (Exception exception)
        {
            LogUnanswered(logger, peer.Name, exception.Message);
            monitor.Failed(peer, sentAt);
        }
    }

    private async Task ProbeStoreAsync()
    {
        try
        {
            // Silos that share a database must not wait for the lock on one row.
            await store.PutRecordAsync($"health-probe/{settings.Silo}", ReadOnlyMemory<byte>.Empty).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            LogProbeFailed(logger, exception.Message);
        }
    }

    [LoggerMessage(1024, LogLevel.Debug, "Datacenter {Datacenter} is late with its answers")]
    private static partial void LogSuspected(ILogger logger, DatacenterId datacenter);

    [LoggerMessage(1025, LogLevel.Trace, "Silo {Silo} did not answer a ping: {Reason}")]
    private static partial void LogUnanswered(ILogger logger, string silo, string reason);

    [LoggerMessage(1026, LogLevel.Warning, "{Verdict}. {Consequence}. Run 'multidc doctor' for advice")]
    private static partial void LogDegraded(ILogger logger, string verdict, string consequence);

    [LoggerMessage(1027, LogLevel.Information, "Silo {Silo} has recovered, and can get leaders again")]
    private static partial void LogRecovered(ILogger logger, string silo);

    [LoggerMessage(1028, LogLevel.Warning, "Silo {Silo} became slow when it took over the leaders of a degraded silo, so the load is"
        + " probably the cause. The leaders stay here for up to ten minutes. Reduce the load, or add silos")]
    private static partial void LogOverloaded(ILogger logger, string silo);

    [LoggerMessage(1029, LogLevel.Debug, "The write that measures the store's delay failed: {Reason}")]
    private static partial void LogProbeFailed(ILogger logger, string reason);
}
