using MultiDc.Server.Basics;
using Orleans.Concurrency;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>Receives messages for all replicas of its datacenter, on the silo that a call reaches first.</summary>
[Alias("MultiDc.IRaftReceiverGrain")]
internal interface IRaftReceiverGrain : IGrainWithStringKey
{
    /// <summary>
    /// Passes the frames on. The sender gets no answer, which halves the number of messages. So it does not learn whether the parcel has
    /// arrived.
    /// </summary>
    [OneWay, AlwaysInterleave, Alias("ReceiveOneWay")]
    Task ReceiveOneWayAsync(RaftParcel parcel, SiloCredential credential);

    /// <summary>
    /// Passes the frames on, and answers that the parcel has arrived, so the sender may send more. The answer says nothing about the
    /// frames.
    /// </summary>
    /// <exception cref="UnauthorizedAccessException">The caller is not a silo of this system.</exception>
    [AlwaysInterleave, Alias("Receive")]
    Task ReceiveAsync(RaftParcel parcel, SiloCredential credential);

    /// <summary>
    /// Lists the replicas that run on this silo. Null if the caller knows this version.
    /// </summary>
    [AlwaysInterleave, Alias("ListReplicas")]
    Task<SiloReplicas?> ListReplicasAsync(long knownVersion, SiloCredential credential);

    /// <summary>Answers a ping with this silo's delays.</summary>
    [AlwaysInterleave, Alias("GetHealth")]
    Task<HealthReport> GetHealthAsync(SiloCredential credential);
}
