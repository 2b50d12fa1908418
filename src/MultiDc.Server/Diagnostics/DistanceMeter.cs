using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Replicas.Placement;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Knows how far this silo is from the other datacenters. A link to another cluster measures its own round trips, so this job only calls
/// the datacenters of a stretched cluster. It stores the result in their links, where the silo's own client finds it too.
/// </summary>
internal sealed partial class DistanceMeter(
    IDatacenterLinks links, ISiloTopology topology, ISiloStores silos, TimeProvider time, ILogger<DistanceMeter> logger) : IBackgroundJob
{
    private const int CallsPerLeaderCheck = 15;

    private long turn;

    private IEnumerable<DatacenterId> Others => links.Datacenters.Where(one => one != links.Local);

    public TimeSpan? NextPause(Periods periods) => periods.LeaderCheck / CallsPerLeaderCheck;

    public Task RunAsync(CancellationToken stoppingToken)
    {
        turn++;
        return Task.WhenAll(Others.Select(MeasureAsync)).WaitAsync(stoppingToken);
    }

    public void LogFailure(Exception exception) => LogFailed(logger, exception);

    /// <summary>The distances that are known.</summary>
    public DistanceReport[] Read()
    {
        var known = new List<DistanceReport>();
        foreach (var other in Others)
        {
            if (links.TryGetLink(other, out var link) && link.Distance is { } distance)
            {
                known.Add(new(RequestOrigin.Of(other), distance));
            }
        }

        return [.. known];
    }

    private async Task MeasureAsync(DatacenterId other)
    {
        var peers = topology.SilosOf(other).ToArray();
        if (peers.Length == 0 || !links.TryGetLink(other, out var link) || link is not SameClusterLink stretched)
        {
            return;
        }

        // This call serves as a ping because silos answer it from memory.
        var startedAt = time.GetTimestamp();
        if (await silos.GetStoresAsync([peers[turn % peers.Length]]) is [not null])
        {
            stretched.RoundTrips.Add(time.GetElapsedTime(startedAt));
        }
    }

    [LoggerMessage(1797, LogLevel.Warning, "Cannot measure the round trips to other datacenters")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
