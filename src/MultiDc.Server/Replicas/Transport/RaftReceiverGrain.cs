using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Passes frames for a replica on this silo directly to its pump. So they do not wait in the queue of its grain behind callers' requests.
/// Other frames go to the replica's grain, wherever it is. Every silo has an activation of its own: the silo that a call reaches first
/// finds none in its own directory, and creates one. (This is not a stateless worker, because in Orleans 10.4.2 a silo that crashes while
/// it has one is never disposed of completely.)
/// </summary>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class RaftReceiverGrain(LocalReplicas locals, IGrainFactory grains) : Grain, IRaftReceiverGrain
{
    private readonly GrainReferences references = new(grains);

    public override async Task OnActivateAsync(CancellationToken cancellationToken) => await UnlockedActivation.Begin();

    public Task ReceiveOneWayAsync(RaftParcel parcel, SiloCredential credential) => ReceiveAsync(parcel, credential);

    public Task ReceiveAsync(RaftParcel parcel, SiloCredential credential)
    {
        var datacenter = new DatacenterId(this.GetPrimaryKeyString());
        foreach (var frame in parcel.Frames)
        {
            var address = frame.ReceiverIn(datacenter);
            if (!locals.TryTake(address, frame))
            {
                references.Get<IReplicaPeerGrain>(address.ToString()).DeliverAsync(frame, credential).Ignore();
            }
        }

        return Task.CompletedTask;
    }
}
