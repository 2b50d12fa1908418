using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Status;

/// <summary>The answer of a replica that is an acceptor.</summary>
/// <param name="Keyspace">The keyspace whose registers it keeps.</param>
/// <param name="Address">The replica.</param>
/// <param name="Status">Its answer.</param>
internal sealed record AcceptorStatus(KeyspaceDescriptor Keyspace, ReplicaAddress Address, ReplicaStatus Status)
{
    /// <summary>True if it belongs to a rebuild that has not finished. Then it serves nobody yet.</summary>
    public bool IsNext => Names.IncarnationOf(Address.Shard.Keyspace) != Keyspace.AcceptorGeneration;

    public bool Runs => Status.State == "running";

    /// <summary>True if its store was lost or rolled back. It has no other replica that could refill it.</summary>
    public bool NeedsRebuild => !IsNext && Status.State is "joining" or "refused";

    /// <summary>Null if the replica is no acceptor of this ring.</summary>
    public static AcceptorStatus? Of(RingSnapshot? ring, ReplicaStatus status) =>
        ReplicaAddress.TryParse(status.Replica, out var address) && ring?.FindOwnerOf(address.Shard.Keyspace) is { } keyspace
            ? new(keyspace, address, status) : null;

    public override string ToString() => $"the acceptor of {Keyspace.Name} in {Address.Datacenter} is {Status.State}";
}
