using Microsoft.Extensions.Logging;

namespace MultiDc.Routing.Links;

/// <summary>Ways to silos that need no thread of the pool.</summary>
internal sealed partial class DatacenterLinks
{
    internal OwnSilos? OwnSilos { get; set; }

    internal ILoggerFactory Loggers => surroundings.Loggers;

    /// <summary>The ports that are known to belong to this system. Datacenters take turns, because their silos fail together.</summary>
    internal DirectWay[] FindDirectWays()
    {
        var own = (surroundings.IsClient ? ownCluster?.System?.ClusterId : surroundings.ClusterId) is { } clusterId && OwnSilos is { } silos
            ? silos.Find().Select(endpoint => new DirectWay(endpoint, clusterId, null, surroundings.Security))
            : [];
        return [.. links.Values.OfType<RemoteClusterLink>().OrderBy(link => link.Datacenter == Local ? 0 : 1)
            .Select(static link => link.FindDirectWays()).Prepend(own)
            .SelectMany(static ways => ways.Index()).OrderBy(static way => way.Index).Select(static way => way.Item)];
    }
}
