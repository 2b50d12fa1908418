using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using Orleans.Concurrency;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Takes the frames that another silo of its datacenter has received.
/// Orleans hashes its full name, which therefore must not change.
/// </summary>
[Alias("MultiDc.IFrameService")]
internal interface IFrameService : IGrainService
{
    /// <summary>Passes the frames on. The sender does not learn whether they have arrived.</summary>
    [OneWay, Alias("Receive")]
    Task ReceiveAsync(RaftParcel parcel, SiloCredential credential);
}

/// <inheritdoc/>
internal sealed class FrameService(GrainId id, Silo silo, ILoggerFactory loggers, FrameDelivery delivery)
    : GrainService(id, silo, loggers), IFrameService
{
    public Task ReceiveAsync(RaftParcel parcel, SiloCredential credential)
    {
        delivery.DeliverForwarded(parcel, credential);
        return Task.CompletedTask;
    }
}

/// <summary>The calls that take frames from one silo of a cluster to another. Neither waits for an answer.</summary>
internal interface IFrameCalls
{
    /// <summary>Calls the replica's grain, wherever it is. Silos of every release take this call.</summary>
    void SendFrame(ReplicaAddress replica, ReplicaFrame frame, SiloCredential credential);

    /// <summary>Calls the <see cref="IFrameService"/> of a silo.</summary>
    void SendParcel(SiloAddress silo, RaftParcel parcel, SiloCredential credential);
}

/// <inheritdoc/>
internal sealed class GrainFrameCalls(IServiceProvider services, IGrainFactory grains)
    : GrainServiceClient<IFrameService>(services), IFrameCalls
{
    private readonly GrainReferences references = new(grains);

    public void SendFrame(ReplicaAddress replica, ReplicaFrame frame, SiloCredential credential) =>
        references.Get<IReplicaPeerGrain>(replica.ToString()).DeliverAsync(frame, credential).Ignore();

    public void SendParcel(SiloAddress silo, RaftParcel parcel, SiloCredential credential) =>
        GetGrainService(silo).ReceiveAsync(parcel, credential).Ignore();
}
