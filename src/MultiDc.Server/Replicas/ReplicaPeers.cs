using System.Collections.Immutable;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas;

/// <summary>The requests of a replica to the others of its group, in addition to Raft's messages.</summary>
internal sealed class ReplicaPeers(ReplicaAddress self, IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time)
{
    /// <summary>The time limit for the commit index.</summary>
    public static readonly TimeSpan ReadIndexPatience = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LeasesPatience = TimeSpan.FromSeconds(2);

    /// <summary>Returns the remaining time of the leases on keys, as the replica at that place knows it.</summary>
    /// <exception cref="Exception">The replica does not answer.</exception>
    public async Task<ImmutableArray<RemainingLease>> GetRemainingLeasesAsync(ReplicaPlace place, CancellationToken stop) =>
        TryGet(place, out var peer)
            ? await peer.GetRemainingLeasesAsync(gate.Own).WaitAsync(LeasesPatience, time, stop)
            : throw new InvalidOperationException($"datacenter {place.Datacenter} is not connected");

    /// <summary>Returns the commit index, which the leader confirms now. Null if it cannot.</summary>
    /// <exception cref="Exception">The leader does not answer.</exception>
    public async Task<LogIndex?> GetReadIndexAsync(ReplicaPlace leader, CancellationToken stop) =>
        TryGet(leader, out var peer) && await peer.GetReadIndexAsync(ReadIndexPatience, gate.Own).WaitAsync(stop) is { } index ? new LogIndex(index) : null;

    private bool TryGet(ReplicaPlace place, out IReplicaPeerGrain peer)
    {
        peer = null!;
        return links.TryGetLink(place.Datacenter, out var link) && link.TryGetGrain(ReplicaAddress.Of(self.Shard, place).ToString(), out peer!);
    }
}
