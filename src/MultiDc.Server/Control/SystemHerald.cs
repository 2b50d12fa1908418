using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Tells a datacenter that it belongs to this system, if it does not know this datacenter when a connection to it begins. It may have lost
/// its disks, and have the configuration from the time when it was alone (<see cref="LoneFounding"/>).
/// </summary>
internal sealed partial class SystemHerald(
    IDatacenterLinks links, RingView policies, SiloAuthenticator gate, TimeProvider time, ILogger<SystemHerald> logger)
    : IBackgroundJob
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    // Each connection brings a description of its own.
    private readonly Dictionary<DatacenterId, SystemDescription> settled = [];

    public TimeSpan? NextPause(Periods periods) => periods.Herald;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        foreach (var datacenter in links.Datacenters)
        {
            if (links.TryGetLink(datacenter, out var link) && link is { IsUp: true, System: { } system }
                && datacenter != links.Local && !ReferenceEquals(settled.GetValueOrDefault(datacenter), system)
                && await TellAsync(link, system, stoppingToken))
            {
                settled[datacenter] = system;
            }
        }
    }

    [LoggerMessage(1361, LogLevel.Warning, "Cannot look for datacenters that do not know this system")]
    public partial void LogFailure(Exception exception);

    // False if it must be told again.
    private async Task<bool> TellAsync(IDatacenterLink link, SystemDescription system, CancellationToken stoppingToken)
    {
        try
        {
            // The link keeps the reference. Later there may be none to get: a client of Orleans that has read the grains of a cluster
            // while its only silo stopped knows none, and ignores those of the cluster that begins anew.
            var isKnown = link.TryGetGrain<ISystemHeraldGrain>(new ReplicaAddress(ShardId.Ring, link.Datacenter).ToString(), out var there);
            if (system.Datacenters.Contains(links.Local))
            {
                return isKnown;
            }

            var ring = policies.Ring is { Version.Value: > 0 } known ? known : await policies.GetStoredAsync();
            if (ring?.RingShard is not { Datacenters: var all } || !all.Contains(links.Local) || !all.Contains(link.Datacenter)
                || there is null)
            {
                return false;
            }

            var reply = await there.TellAsync(all.Remove(link.Datacenter), gate.Own).WaitAsync(Patience, time, stoppingToken);
            if (reply == HeraldReply.HasFounded)
            {
                LogSecondSystem(logger, link.Datacenter);
            }

            return reply != HeraldReply.Waits;
        }
        catch (Exception exception)
        {
            stoppingToken.ThrowIfCancellationRequested();
            LogNotTold(logger, link.Datacenter, exception.Message);
            return false;
        }
    }

    [LoggerMessage(
        1351, LogLevel.Critical,
        "Datacenter {Datacenter} has founded a second system, which shares no data with this one. "
        + "See \"A second system\" in docs/operate/grow.md")]
    private static partial void LogSecondSystem(ILogger logger, DatacenterId datacenter);

    [LoggerMessage(1352, LogLevel.Debug, "Cannot tell datacenter {Datacenter} of this system: {Reason}")]
    private static partial void LogNotTold(ILogger logger, DatacenterId datacenter, string reason);
}
