using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Checks the links to the silos of other clusters, and publishes what <see cref="LinkState"/> decides.</summary>
internal sealed partial class LinkMonitor(
    LocalSilo silo, IRelayLinks links, IOptions<MultiDcGlobalGrainOptions> options, GlobalGrainMetrics metrics, ILogger<LinkMonitor> logger)
{
    private static readonly TimeSpan HandoverTimeout = TimeSpan.FromSeconds(4);

    private LinkState state = new(options.Value.Probation);

    /// <summary>Call this before the lease's first report. The state of an earlier lease is kept.</summary>
    public void Start(SiloRecord self)
    {
        if (silo.State.Links is null)
        {
            Publish(state.Start(silo.View, self), self);
        }
    }

    /// <summary>
    /// Returns early if the silo must give up its lease. Nobody can ask an unreachable silo to drop a claim, so that is how it frees
    /// grains that hang, that are too many, or whose release was lost.
    /// </summary>
    public async Task RunAsync(SiloLease lease, Func<Task> reportAsync, CancellationToken ended)
    {
        var reporting = Task.CompletedTask;
        var handover = TimeSpan.Zero;
        while (handover < HandoverTimeout)
        {
            await Task.Delay(LinkState.CheckPeriod, silo.Time, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ended.IsCancellationRequested)
            {
                return;
            }

            var view = silo.View;
            var answering = Reachability.FindWitnesses(view, lease.Record).Where(links.Probe).Select(static peer => peer.Id).ToHashSet();
            Publish(state.AfterCheck(view, lease.Record, answering), lease.Record);

            // A slow write must not delay the checks.
            if (reporting.IsCompleted && view.LinksOf(lease.Record) != state.Report)
            {
                reporting = reportAsync();
            }

            handover = lease.ClaimedTypes.Any(silo.State.MustGiveUp) ? handover + LinkState.CheckPeriod : TimeSpan.Zero;
        }

        LogHandoverTimeout(logger, HandoverTimeout.TotalSeconds);
    }

    private void Publish(LinkState next, SiloRecord self)
    {
        if (next.IsWithdrawn && !state.IsWithdrawn)
        {
            metrics.Unreachable.Add(1);
            LogUnreachable(logger, self.Cluster, self.Relay);
        }
        else if (state.IsWithdrawn && !next.IsWithdrawn)
        {
            metrics.Unreachable.Add(-1);
            LogReturned(logger, self.Cluster);
        }

        state = next;
        silo.Change(current => current with { Links = next.Report });
    }

    [LoggerMessage(6364, LogLevel.Warning, "This silo of cluster {Cluster} is unreachable: no other cluster has a working link to its "
        + "relay at {Relay}. Its global grains move elsewhere. Check the network, the firewall and AdvertisedRelayEndpoint")]
    private static partial void LogUnreachable(ILogger logger, string cluster, string relay);

    [LoggerMessage(6365, LogLevel.Information, "This silo of cluster {Cluster} can own global grains again")]
    private static partial void LogReturned(ILogger logger, string cluster);

    [LoggerMessage(6366, LogLevel.Warning, "This unreachable silo has not released all its global grains within {Seconds} s, so it "
        + "replaces its lease. The remaining grains lose what they hold only in memory")]
    private static partial void LogHandoverTimeout(ILogger logger, double seconds);
}
