using Microsoft.Extensions.Hosting;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Informs this silo's replicas when all connections to a datacenter are closed. A process that is killed closes its connections
/// immediately, long before an election timeout detects its silence. A silent group (see <see cref="RaftNode.IsQuiesced"/>) would not
/// detect it at all.
/// </summary>
internal sealed partial class LostDatacenters(IDatacenterLinks links, LocalReplicas locals, ILogger<LostDatacenters> logger) : IHostedService
{
    private readonly Lock following = new();
    private readonly Dictionary<DatacenterId, (IDatacenterLink Link, Action Miss)> followed = [];

    public Task StartAsync(CancellationToken cancellationToken)
    {
        links.DatacentersChanged += Follow;
        Follow();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken)
    {
        links.DatacentersChanged -= Follow;
        return Task.CompletedTask;
    }

    private void Follow()
    {
        lock (following)
        {
            foreach (var (datacenter, (link, miss)) in followed.ToArray())
            {
                if (!links.TryGetLink(datacenter, out var now) || now != link)
                {
                    link.Severed -= miss;
                    followed.Remove(datacenter);
                }
            }

            foreach (var datacenter in links.Datacenters)
            {
                if (!followed.ContainsKey(datacenter) && links.TryGetLink(datacenter, out var link))
                {
                    Action miss = () => Miss(datacenter);
                    link.Severed += miss;
                    followed.Add(datacenter, (link, miss));
                }
            }
        }
    }

    private void Miss(DatacenterId datacenter)
    {
        LogSevered(logger, datacenter);
        locals.Miss(datacenter);
    }

    // The connection itself logs a warning with the cause.
    [LoggerMessage(1022, LogLevel.Debug, "Datacenter {Datacenter} has closed its connections")]
    private static partial void LogSevered(ILogger logger, DatacenterId datacenter);
}
