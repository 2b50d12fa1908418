using System.Diagnostics.CodeAnalysis;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates a <see cref="Lane"/> and the <see cref="RaftReceiverGrain"/> at its end.</summary>
internal sealed class ModelLane(AvailabilityWorld world, ModelGateway gateway) : IDatacenterLink, IRaftReceiverGrain
{
    private const int FrameHeaderBytes = 60;

    public DatacenterId Datacenter => gateway.Silo.Datacenter;

    public bool IsUp => gateway.IsWithinCluster || gateway.IsUp;

    public TimeSpan? Distance => gateway.Distance;

    public CancellationToken Lost => gateway.IsWithinCluster ? CancellationToken.None : gateway.Connection.Lost;

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = gateway.Connection.Lost.IsCancellationRequested ? null : (TGrain)(object)this;
        return grain is not null;
    }

    public Task ReceiveOneWayAsync(RaftParcel parcel, SiloCredential credential)
    {
        gateway.Connection.Send(BytesOf(parcel), () => Deliver(parcel));
        return Task.CompletedTask;
    }

    public Task ReceiveAsync(RaftParcel parcel, SiloCredential credential) => gateway.Connection.CallAsync(BytesOf(parcel), () =>
    {
        Deliver(parcel);
        return Task.FromResult(true);
    });

    public Task<SiloReplicas?> ListReplicasAsync(long knownVersion, SiloCredential credential) => throw new NotSupportedException();

    public Task<HealthReport> GetHealthAsync(SiloCredential credential) => throw new NotSupportedException();

    private static int BytesOf(RaftParcel parcel) => parcel.Frames.Sum(static frame => FrameHeaderBytes + frame.Messages.Length);

    private void Deliver(RaftParcel parcel)
    {
        foreach (var frame in parcel.Frames)
        {
            world.GroupOf(frame.Shard).On(gateway.Silo).Running?.TryTake(frame);
        }
    }
}
