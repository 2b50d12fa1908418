using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>One search for other clusters that run this silo's classes. Its owner repeats the steps until no rival is left.</summary>
internal sealed partial class RivalSearch(
    ApplicationRecords records, OwnTypes own, string cluster, IClusterMembershipService membership, ILogger logger)
{
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, Sighting> seen = [];

    /// <summary>True if no rival is left.</summary>
    /// <param name="ownKey">The key of this silo's record. Null for a silo with global grains.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="OrleansConfigurationException">A rival runs.</exception>
    public async Task<bool> StepAsync(string? ownKey, CancellationToken cancellationToken)
    {
        var running = await RunningSilo.ReadAllAsync(records, cancellationToken).ConfigureAwait(false);
        if (running is [] && ownKey is null)
        {
            return true;
        }

        var view = await records.ReadAsync(cancellationToken).ConfigureAwait(false);
        Rival[] rivals = [.. RivalRules.Find(own, Array.Find(running, one => one.Key == ownKey), running, view).Where(IsStranger)];
        if (rivals.Any(one => one.Cluster == cluster))
        {
            // It may have joined since this silo read the membership table.
            await membership.Refresh(default, cancellationToken).ConfigureAwait(false);
            rivals = [.. rivals.Where(IsStranger)];
        }

        foreach (var rival in rivals)
        {
            await FollowAsync(rival, cancellationToken).ConfigureAwait(false);
        }

        return rivals is [];
    }

    // Two clusters may have one ClusterId, so the membership decides.
    private bool IsStranger(Rival rival) =>
        rival.Cluster != cluster || !membership.CurrentSnapshot.Members.ContainsKey(SiloAddress.FromParsableString(rival.Address));

    private async Task FollowAsync(Rival rival, CancellationToken cancellationToken)
    {
        if (seen.Count == 0)
        {
            LogWaiting(logger, rival.Address, rival.Cluster);
        }

        var revision = rival.Record?.Modified ?? 0;
        var last = seen.GetValueOrDefault(rival.Id);
        var hasWritten = last is not null && last.Revision != revision;
        if (last is null || hasWritten)
        {
            last = seen[rival.Id] = new(revision, records.Time.GetTimestamp());
        }

        switch (RivalRules.Judge(rival, hasWritten, records.Time.GetElapsedTime(last.At)))
        {
            case RivalVerdict.Yield:
                throw new OrleansConfigurationException(DescribeRefusal(rival));
            case RivalVerdict.Remove:
                await records.Keyspace.TryDeleteAsync(rival.Id, new(revision), cancellationToken).ConfigureAwait(false);
                break;
        }
    }

    private string DescribeRefusal(Rival rival)
    {
        var other = rival.Cluster == cluster ? "another cluster with the same ClusterId" : $"cluster '{rival.Cluster}'";
        return $"This silo of cluster '{cluster}' must not run, because silo {rival.Address} of {other} uses the same application in "
            + $"MultiDc's keyspace '{records.Keyspace.Name}'. Each cluster would activate its own copy of a grain, and answer from "
            + $"outdated state. Grain types: {DeployedClasses.List(rival.Types)}. Call UseMultiDcGlobalGrains() in all clusters, mark "
            + "these classes [ClusterGrain] in all clusters, or stop the other cluster. To deploy such a change while both clusters run, "
            + "first run 'multidc grains off'.";
    }

    [LoggerMessage(6391, LogLevel.Information, "This silo waits to see whether silo {Silo} of cluster '{Cluster}' is still running")]
    private static partial void LogWaiting(ILogger logger, string silo, string cluster);

    private sealed record Sighting(ulong Revision, long At);
}
