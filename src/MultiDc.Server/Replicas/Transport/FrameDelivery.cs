using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Hands out the frames of a parcel. Those for a replica on this silo go directly to its pump, so they do not wait in the queue of its
/// grain behind callers' requests. Those for another silo of the datacenter share one call to it. Any other goes to the replica's grain.
/// </summary>
/// <param name="local">This silo's datacenter.</param>
/// <param name="locals">This silo's replicas.</param>
/// <param name="findSilo">See <see cref="NeighbourReplicas.FindSilo"/>.</param>
/// <param name="calls">Reaches other silos.</param>
/// <param name="metrics">Counts what is forwarded.</param>
internal sealed class FrameDelivery(
    DatacenterId local, LocalReplicas locals, Func<ReplicaAddress, SiloPlace?> findSilo, IFrameCalls calls, ReplicaMetrics metrics)
{
    /// <summary>Delivers a parcel from its sender. In a stretched cluster, it may be for another datacenter.</summary>
    public void Deliver(RaftParcel parcel, DatacenterId datacenter, SiloCredential credential) =>
        Deliver(parcel, datacenter, credential, mayForwardParcels: datacenter == local);

    /// <summary>Delivers a parcel that another silo has forwarded. It yields no further parcel, so wrong routes form no circle.</summary>
    public void DeliverForwarded(RaftParcel parcel, SiloCredential credential) =>
        Deliver(parcel, local, credential, mayForwardParcels: false);

    private void Deliver(RaftParcel parcel, DatacenterId datacenter, SiloCredential credential, bool mayForwardParcels)
    {
        Dictionary<SiloAddress, List<ReplicaFrame>>? parcels = null;
        using var together = PumpWakes.Together();
        foreach (var frame in parcel.Frames)
        {
            var replica = frame.ReceiverIn(datacenter);
            if (locals.TryTake(replica, frame))
            {
                continue;
            }

            if (locals.Contains(replica))
            {
                calls.SendFrame(replica, frame, credential);
            }
            else if (mayForwardParcels && findSilo(replica) is { } silo)
            {
                // Even a lone frame travels in a parcel, because two ways would change the order.
                parcels ??= [];
                if (!parcels.TryGetValue(silo.Address, out var frames))
                {
                    parcels[silo.Address] = frames = [];
                }

                frames.Add(frame);
            }
            else
            {
                CountCall(frames: 1);
                calls.SendFrame(replica, frame, credential);
            }
        }

        if (parcels is null)
        {
            return;
        }

        foreach (var (silo, frames) in parcels)
        {
            CountCall(frames.Count);
            calls.SendParcel(silo, new([.. frames]), credential);
        }
    }

    private void CountCall(int frames)
    {
        metrics.FramesForwarded.Add(frames);
        metrics.ForwardingCalls.Add(1);
    }
}
