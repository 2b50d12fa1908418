using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Backup.Shared;

/// <summary>Tells an operator that a new keyspace has begun without some of its datacenters.</summary>
internal static class LateDatacenters
{
    /// <summary>Returns null if the silos reach all of the keyspace's datacenters, or if that is not known.</summary>
    public static string? Describe(KeyspaceDescriptor keyspace, IDatacenterLinks? links)
    {
        // This process may still be connecting, so only the silos' own view counts.
        var views = new List<SystemDescription>();
        foreach (var datacenter in links?.Datacenters ?? [])
        {
            if (links!.TryGetLink(datacenter, out var link) && link is { IsUp: true, System: { } system })
            {
                views.Add(system);
            }
        }

        var places = keyspace.Changed.Places;
        var reached = views.SelectMany(static view => view.Reached).ToHashSet();
        var late = places.Select(static place => place.Datacenter).Except(reached).ToArray();
        if (views.Count == 0 || late.Length == 0)
        {
            return null;
        }

        var hasMajority = places.Count(place => reached.Contains(place.Datacenter)) > places.Length / 2;
        return $"there is no answer from {string.Join(", ", late)}. " + (hasMajority
            ? "The keyspace works now, and its replicas there will catch up after the outage"
            : "The keyspace is unavailable until a majority of its replicas is back");
    }
}
