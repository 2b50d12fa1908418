using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>
/// Pings each gateway of the other datacenters as often as leaders send heartbeats, and publishes what this silo suspects. It does not wait
/// for an answer before the next ping, so a slow link shows as soon as a silent one.
/// </summary>
internal sealed partial class SiloProber(
    IDatacenterLinks links, IOptions<MultiDcOptions> options, TimeProvider time, ReplicaMetrics metrics, ILogger<SiloProber> logger)
    : BackgroundService, ISuspicions
{
    // This also bounds the pings that are under way.
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock access = new();
    private readonly long startedAt = time.GetTimestamp();
    private readonly RecentMax ownStall = new(FailureDetector.DelayMemory);
    private readonly ConditionalWeakTable<GatewayClient, FailureDetector> detectors = [];
    private volatile SuspicionState current = SuspicionState.None;

    public long OwnLimp => current.OwnLimp;

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    public bool IsSuspected(DatacenterId datacenter) => current.IsSuspected(datacenter);

    public long LimpOf(DatacenterId datacenter) => current.LimpOf(datacenter);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var (tick, ticksPerPing) = (options.Value.TickInterval, options.Value.HeartbeatTicks);
        for (var ticks = 0L; !stoppingToken.IsCancellationRequested; ticks++)
        {
            // The timer runs on the thread pool, like the answers. So it is as late as they are, if the cause is in this process.
            var dueAt = Now + tick;
            await Task.Delay(tick, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var now = Now;
            ownStall.Add(now - dueAt, now);
            Probe(now, ownStall.At(now).GetValueOrDefault(), isPingDue: ticks % ticksPerPing == 0);
        }
    }

    private void Probe(TimeSpan now, TimeSpan stall, bool isPingDue)
    {
        var late = new Dictionary<DatacenterId, int[]>();
        foreach (var datacenter in links.Datacenters)
        {
            // Within one Orleans cluster, this silo has no connection of its own to measure.
            if (links.TryGetLink(datacenter, out var link) && link is RemoteClusterLink remote)
            {
                late[datacenter] = [.. remote.Clients.Where(static gateway => gateway.IsUp).Select(CountLate)];
            }
        }

        var before = current;
        current = before.Next(late);
        foreach (var datacenter in late.Keys.Where(one => IsSuspected(one) && !before.IsSuspected(one) && late[one].Length > 0))
        {
            metrics.Suspicions.Add(1, new KeyValuePair<string, object?>("datacenter", datacenter.Value));
            LogSuspected(logger, datacenter, (int)stall.TotalMilliseconds);
        }

        int CountLate(GatewayClient gateway)
        {
            var detector = detectors.GetValue(gateway, _ => new(options.Value.TickInterval * options.Value.ElectionTimeoutTicks / 3));
            if (isPingDue && gateway.Grains is { } grains)
            {
                _ = PingAsync(gateway, grains, detector);
            }

            lock (access)
            {
                return detector.CountLate(now, stall);
            }
        }
    }

    private async Task PingAsync(GatewayClient gateway, GrainReferences grains, FailureDetector detector)
    {
        var sentAt = Now;
        lock (access)
        {
            detector.Sent(sentAt);
        }

        try
        {
            await grains.Get<IPingGrain>(gateway.Gateway).PingAsync().WaitAsync(PingTimeout, time, gateway.Lost).ConfigureAwait(false);
            lock (access)
            {
                detector.Answered(sentAt, Now);
            }
        }
        catch (Exception exception)
        {
            LogUnanswered(logger, gateway.Gateway, exception.Message);
            lock (access)
            {
                detector.Failed(sentAt);
            }
        }
    }

    [LoggerMessage(1024, LogLevel.Debug, "Datacenter {Datacenter} is late with its answers. Longest stall here: {StallMs} ms")]
    private static partial void LogSuspected(ILogger logger, DatacenterId datacenter, int stallMs);

    [LoggerMessage(1025, LogLevel.Trace, "Gateway {Gateway} did not answer a ping: {Reason}")]
    private static partial void LogUnanswered(ILogger logger, string gateway, string reason);
}
