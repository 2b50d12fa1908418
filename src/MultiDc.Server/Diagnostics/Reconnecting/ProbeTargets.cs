using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;

namespace MultiDc.Server.Diagnostics.Reconnecting;

/// <summary>An open connection that a restart would have to open again.</summary>
/// <param name="Connection">Equal for as long as the connection stays open.</param>
/// <param name="Name">Its other end, for operators.</param>
/// <param name="TestAsync">Tries a new connection. It throws if the open one fails meanwhile.</param>
/// <param name="PingAsync">Makes a call over the open connection, and returns whether it was answered.</param>
internal sealed record ProbeTarget(
    object Connection, string Name, Func<CancellationToken, Task<ProbeFailure?>> TestAsync, Func<Task<bool>> PingAsync);

/// <summary>Lists this silo's open connections. A link that is already down is not among them, because it reports its own cause.</summary>
internal sealed class ProbeTargets(
    IDatacenterLinks links, ISiloTopology topology, ISiloStores silos, ILocalSiloDetails self, SiloKeyCheck keys, ProbeDialer dialer,
    TimeProvider time)
{
    public IEnumerable<ProbeTarget> Find() =>
        links.Datacenters.SelectMany(datacenter => FindGateways(datacenter).Concat(FindMembers(datacenter)));

    private IEnumerable<ProbeTarget> FindGateways(DatacenterId datacenter)
    {
        if (!links.TryGetLink(datacenter, out var link) || link is not RemoteClusterLink remote || keys.WithOtherKey.Contains(datacenter))
        {
            yield break;
        }

        foreach (var gateway in remote.Clients)
        {
            var connection = gateway.Lost;
            if (gateway is not { Silo: { } silo, Grains: { } grains, System: not null })
            {
                continue;
            }

            yield return new(connection, $"gateway {gateway.Gateway} of {datacenter}", TestAsync, PingAsync);

            async Task<ProbeFailure?> TestAsync(CancellationToken stopping)
            {
                // This also shows that the open connection still works. A silo of release 0.6.0 may ask for a plain handshake.
                var system = await grains.Get<ISystemGrain>(gateway.Gateway).DescribeAsync()
                    .WaitAsync(ProbeDialer.Patience, time, stopping);
                return await dialer.TestGatewayAsync(remote.Options, gateway.Gateway, system.AnswersProbes ? silo : null, stopping);
            }

            async Task<bool> PingAsync()
            {
                await grains.Get<IPingGrain>(gateway.Gateway).PingAsync().WaitAsync(connection);
                return !connection.IsCancellationRequested;
            }
        }
    }

    // Without MultiDc's TLS, the application may protect the silo port in a way of its own, and would log every probe.
    private IEnumerable<ProbeTarget> FindMembers(DatacenterId datacenter) => topology.SilosOf(datacenter)
        .Where(silo => dialer.Encrypts && !silo.Address.Equals(self.SiloAddress) && silo.Protocol is not null)
        .Select(silo => new ProbeTarget(
            silo.Address, $"silo {silo.Name} at {silo.Address.Endpoint}", stopping => dialer.TestMemberAsync(silo.Address, stopping),
            async () => await silos.GetStoresAsync([silo]) is [not null]));
}
