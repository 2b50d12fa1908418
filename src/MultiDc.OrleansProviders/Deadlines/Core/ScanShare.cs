using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.Deadlines.Core;

/// <summary>
/// Divides the shards among the silos that have deadline handlers. In each cluster, one silo covers a shard. The clusters take turns with
/// its backlog, so that a deadline is found even if one cluster has a replica that lags, or cannot reach the grain. Pure.
/// </summary>
/// <param name="Cluster">The number of this silo's cluster.</param>
/// <param name="Clusters">How many clusters scan.</param>
/// <param name="Silo">The number of this silo in its cluster.</param>
/// <param name="Silos">How many silos of its cluster scan.</param>
internal sealed record ScanShare(int Cluster, int Clusters, int Silo, int Silos)
{
    /// <summary>The silos that scan, in the same order for all. A withdrawn silo may be unable to reach the grains.</summary>
    public static SiloRecord[] ScannersOf(ApplicationView view)
    {
        SiloRecord[] able =
        [
            .. view.Silos.Values.Where(silo => view.ClassesOf(silo)?.Deadlines is not null)
                .OrderBy(static silo => silo.Cluster, StringComparer.Ordinal).ThenBy(static silo => silo.Id, StringComparer.Ordinal),
        ];
        return Array.TrueForAll(able, view.IsWithdrawn) ? able : Array.FindAll(able, silo => !view.IsWithdrawn(silo));
    }

    /// <summary>Null if the silo with this lease does not scan.</summary>
    public static ScanShare? Of(SiloRecord[] scanners, string? lease)
    {
        if (Array.Find(scanners, silo => silo.Id == lease) is not { } self)
        {
            return null;
        }

        string[] clusters = [.. scanners.Select(static silo => silo.Cluster).Distinct()];
        var neighbors = Array.FindAll(scanners, silo => silo.Cluster == self.Cluster);
        return new(Array.IndexOf(clusters, self.Cluster), clusters.Length, Array.IndexOf(neighbors, self), neighbors.Length);
    }

    /// <summary>In each round, this is true for exactly one silo.</summary>
    public bool Includes(int shard, int round) => (shard + round) % Clusters == Cluster && shard / Clusters % Silos == Silo;
}
