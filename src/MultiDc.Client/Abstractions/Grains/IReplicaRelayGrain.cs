namespace MultiDc.Grains;

/// <summary>
/// Forwards calls of clients to a replica in another datacenter, for clients that cannot reach that datacenter. The key is the replica's
/// <see cref="ReplicaAddress"/>. If a call has certainly not been forwarded, the result is the same as from a replica that is not the
/// leader. An exception or a missing answer leaves the outcome of a write unknown, as with the replica itself. All silos with an
/// <see cref="ISystemGrain"/> have this grain.
/// </summary>
[Alias("MultiDc.IReplicaRelayGrain")]
internal interface IReplicaRelayGrain : IReplicaGrain;
