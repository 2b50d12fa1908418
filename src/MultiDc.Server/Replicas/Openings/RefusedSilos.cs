using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;

namespace MultiDc.Server.Replicas.Openings;

/// <summary>
/// Keeps replicas apart whose silos must not run together (<see cref="SiloProtocol"/>). Presentations are refused in both directions,
/// because a restarted replica remembers the openings that it accepted before. The silo keeps running, so that one forgotten silo cannot
/// prevent the others from restarting.
/// </summary>
internal sealed partial class RefusedSilos(
    ISiloTopology topology, IDatacenterLinks links, DatacenterSiloChooser chooser, ILogger<RefusedSilos> logger)
{
    private readonly ConcurrentDictionary<string, bool> logged = [];

    /// <summary>The refusals of the silos in this cluster, and of the gateways of other clusters. Null if there are none.</summary>
    public string[]? Describe()
    {
        string[] refusals = [.. links.Datacenters.SelectMany(DescribeDatacenter)];
        return refusals.Length == 0 ? null : refusals;
    }

    /// <exception cref="InvalidOperationException">The presentation comes from a silo that is refused.</exception>
    public void RequireAccepted(DatacenterId from, Presentation presentation)
    {
        if (SiloProtocol.FindRefusal($"A silo of datacenter {from}", presentation.Protocol, presentation.MinProtocol) is { } refusal)
        {
            LogOnce(refusal);
            throw new InvalidOperationException(refusal);
        }
    }

    /// <summary>False if the replica is on a silo of this cluster that is refused.</summary>
    public async ValueTask<bool> MayPresentToAsync(ReplicaAddress peer)
    {
        var refused = topology.SilosOf(peer.Datacenter).Where(static silo => FindRefusal(silo) is not null).ToArray();
        if (refused.Length == 0)
        {
            return true;
        }

        var host = await chooser.ChooseAsync(peer.ToString(), static _ => true);
        if (refused.FirstOrDefault(silo => silo.Address.Equals(host)) is not { } refusedHost)
        {
            return true;
        }

        LogOnce(FindRefusal(refusedHost)!);
        return false;
    }

    // A silo whose metadata has not arrived is not refused: replicas must not depend on Orleans to deliver it.
    private static string? FindRefusal(SiloPlace silo) =>
        silo.Protocol is { } protocol ? SiloProtocol.FindRefusal($"Silo {silo.Name}", protocol, silo.MinProtocol) : null;

    private IEnumerable<string> DescribeDatacenter(DatacenterId datacenter)
    {
        if (!links.TryGetLink(datacenter, out var link) || link is not RemoteClusterLink remote)
        {
            return topology.SilosOf(datacenter).Select(FindRefusal).OfType<string>();
        }

        return remote.Clients.Where(static gateway => gateway.Refusal is { } refusal && SiloProtocol.IsRefusal(refusal))
            .Select(gateway => $"Gateway {gateway.Gateway} of {datacenter}: {gateway.Refusal}");
    }

    private void LogOnce(string refusal)
    {
        if (logged.TryAdd(refusal, true))
        {
            LogRefused(logger, refusal);
        }
    }

    [LoggerMessage(1144, LogLevel.Error, "{Refusal}. Until then, its replicas count as unavailable")]
    private static partial void LogRefused(ILogger logger, string refusal);
}
