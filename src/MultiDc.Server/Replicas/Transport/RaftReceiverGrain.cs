using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Suspicion;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Passes parcels to <see cref="FrameDelivery"/>. Every silo has an activation of its own: the silo that a call reaches first finds none in
/// its own directory, and creates one. (This is not a stateless worker, because in Orleans 10.4.2 a silo that crashes while it has one is
/// never disposed of completely.) Each lane has a grain of its own, so that the lanes' frames are decoded in parallel.
/// </summary>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class RaftReceiverGrain(
    LocalReplicas locals, FrameDelivery delivery, ReplicaMetrics metrics, HealthMonitor health, ISiloTopology topology)
    : Grain, IRaftReceiverGrain
{
    private DatacenterId datacenter;
    private KeyValuePair<string, object?> lane;

    /// <summary>The key of a lane's grain. The first lane has no number.</summary>
    public static string KeyOf(DatacenterId datacenter, int lane) => lane == 0 ? datacenter.Value : $"{datacenter.Value}/{lane}";

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var parts = this.GetPrimaryKeyString().Split('/');
        (datacenter, lane) = (new(parts[0]), new("lane", parts.ElementAtOrDefault(1) ?? "0"));
        await UnlockedActivation.Begin();
    }

    public Task<HealthReport> GetHealthAsync(SiloCredential credential) => Task.FromResult(health.Report);

    public Task<SiloReplicas?> ListReplicasAsync(long knownVersion, SiloCredential credential)
    {
        // Read the version first. If the list changes meanwhile, the caller then gets it again.
        var version = locals.Version;
        if (version == knownVersion)
        {
            return Task.FromResult<SiloReplicas?>(null);
        }

        var withGateway = topology.SilosOf(datacenter).Where(static silo => silo.GatewayPort > 0);
        return Task.FromResult<SiloReplicas?>(new(version, [.. locals.All.Select(static replica => replica.ToString())])
        {
            Gateways = [.. withGateway.Select(static silo => new SiloGateway(silo.Address, silo.GatewayPort))],
        });
    }

    public Task ReceiveOneWayAsync(RaftParcel parcel, SiloCredential credential) => ReceiveAsync(parcel, credential);

    public Task ReceiveAsync(RaftParcel parcel, SiloCredential credential)
    {
        metrics.FramesReceived.Add(parcel.Frames.Length, lane);
        delivery.Deliver(parcel, datacenter, credential);
        return Task.CompletedTask;
    }
}
