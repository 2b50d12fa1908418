using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>Decides in which datacenters an application's clusters run, and which of them are lost. Pure.</summary>
internal static class ClusterPlaces
{
    /// <summary>One entry for each cluster and datacenter. Clusters that have shut down are left out.</summary>
    /// <param name="view">The silos that have a lease, and their reports.</param>
    /// <param name="tables">The membership tables that are stored in MultiDc, by their cluster ids.</param>
    public static List<PlacedCluster> Of(ApplicationView view, IReadOnlyDictionary<string, StoredTable> tables)
    {
        var states = view.Summarize().ToDictionary(static one => one.Cluster, static one => one.State);
        var reported = view.Statuses.Values.Select(static report => report.Place).OfType<SiloPlace>()
            .ToLookup(static place => place.Cluster, static place => (string?)place.Datacenter);
        var clusters = new List<PlacedCluster>();
        foreach (var name in states.Keys.Union(tables.Keys).Union(reported.Select(static one => one.Key)).Order(StringComparer.Ordinal))
        {
            // A report outlives even a graceful shutdown, so it counts only for a cluster whose membership is stored elsewhere. Only
            // running silos delete old reports, so those in a restored copy would count forever.
            string?[] members = [];
            if (tables.TryGetValue(name, out var table))
            {
                members = [.. table.Members.Where(static one => one.Status != SiloStatus.Dead).Select(static one => one.Datacenter)];
            }
            else if (view.Silos.Count > 0)
            {
                members = [.. reported[name]];
            }

            var usual = FindOnlyDatacenter(members.Concat(reported[name]));
            if (view.Clusters.Contains(name))
            {
                clusters.AddRange(view.Clusters[name].Select(silo => view.Statuses.GetValueOrDefault(silo.Id))
                    .GroupBy(report => report?.Place?.Datacenter ?? usual)
                    .Select(silos => new PlacedCluster(name, silos.Key, states[name], silos.Count(), silos.Sum(CountGrains))));
            }
            else if (states.TryGetValue(name, out var drained))
            {
                clusters.Add(new(name, usual, drained, 0, 0));
            }
            else
            {
                var state = NeedsLeases(view) ? "lost" : "registered";
                clusters.AddRange(members.GroupBy(one => one ?? usual)
                    .Select(silos => new PlacedCluster(name, silos.Key, state, silos.Count(), 0)));
            }
        }

        return clusters;
    }

    private static long CountGrains(SiloReport? report) => report?.Grains ?? 0;

    // While global grains are off for a rollout, clusters that have not been deployed yet are healthy without leases.
    private static bool NeedsLeases(ApplicationView view) =>
        view.Silos.Count + view.Statuses.Count > 0 && view.Settings.Off is not [GlobalSettings.AllTypes];

    // Membership rows and reports that release 0.5.0 has stored name no datacenter. They are shown with the other silos of their cluster.
    private static string? FindOnlyDatacenter(IEnumerable<string?> datacenters) =>
        datacenters.OfType<string>().Distinct().ToArray() is [var only] ? only : null;
}
