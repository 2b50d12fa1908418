namespace MultiDc.Server.Replicas;

/// <summary>
/// What an activation of a replica does now. Operators and refused callers see the name in lower case. An activation goes from one phase to
/// the next:
/// <code>
/// phase        the activation                                                     next
/// Founding     opens the store. A new replica first registers it as its home     Joining, Presenting, Refused, Dropped
/// Joining      replaces another replica, and waits until it has its vote         Presenting, Running, Refused, Dropped
/// Presenting   waits until enough other replicas have accepted this opening      Running, Refused, Dropped
/// Running      takes part in the group                                           Stopped, Refused, Dropped
/// Stopped      waits for its store, or has ended                                 Founding, Presenting
/// Refused      tells callers why the replica must not be here, and then ends
/// Dropped      tells callers that the keyspace was dropped, and then ends
/// </code>
/// </summary>
internal enum ReplicaPhase
{
    Founding,
    Joining,
    Presenting,
    Running,
    Stopped,
    Refused,
    Dropped,
}
