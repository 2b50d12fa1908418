using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>A silo to ping, and the call that does it.</summary>
internal sealed record PingTarget(PeerLink Link, Func<Task<HealthReport?>> PingAsync);

/// <summary>Finds the silos with which this one compares itself: all gateways of other clusters, and a few silos of its own.</summary>
internal sealed class PingTargets(
    IDatacenterLinks links, ISiloTopology topology, ILocalSiloDetails own, HealthClient cluster, SiloAuthenticator gate)
{
    // With one, a single slow silo would make its whole datacenter look slow.
    private const int SilosPerDatacenter = 2;
    private const int DatacentersForComparison = 3;

    public List<PingTarget> Find()
    {
        var targets = new List<PingTarget>();
        foreach (var datacenter in links.Datacenters)
        {
            if (links.TryGetLink(datacenter, out var link) && link is RemoteClusterLink remote)
            {
                targets.AddRange(remote.Clients.Select(gateway =>
                    new PingTarget(new(new(datacenter, gateway.Gateway, IsGateway: true), gateway.IsUp), () => PingAsync(gateway))));
            }
            else if (datacenter != links.Local || links.Datacenters.Count < DatacentersForComparison)
            {
                targets.AddRange(ChooseSilos(datacenter).Select(silo => new PingTarget(
                    new(new(datacenter, silo.Name, IsGateway: false), IsConnected: true),
                    async () => await cluster.GetHealthAsync(silo.Address).ConfigureAwait(false))));
            }
        }

        return targets;
    }

    private IEnumerable<SiloPlace> ChooseSilos(DatacenterId datacenter) => topology.SilosOf(datacenter)
        .Where(silo => silo.Protocol is not null && !silo.Address.Endpoint.Equals(own.SiloAddress.Endpoint))
        .OrderByDescending(static silo => silo.Address.Generation)
        .DistinctBy(static silo => silo.Name)
        .OrderBy(silo => HashCode.Combine(silo.Name, own.Name))
        .Take(SilosPerDatacenter);

    private async Task<HealthReport?> PingAsync(GatewayClient gateway)
    {
        var lost = gateway.Lost;
        var grains = gateway.Grains ?? throw new InvalidOperationException("the connection has just been closed");
        // Pings have their own activation, so that they do not wait while parcels are decoded.
        return await grains.Get<IRaftReceiverGrain>($"{gateway.Datacenter}/ping").GetHealthAsync(gate.Own).WaitAsync(lost)
            .ConfigureAwait(false);
    }
}
