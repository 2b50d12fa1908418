using MultiDc.Client;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Output;

/// <summary>Tells results, to people or to programs.</summary>
internal interface IResultWriter
{
    /// <summary>What a read found.</summary>
    /// <param name="key">What was asked for.</param>
    /// <param name="result">The answer.</param>
    /// <param name="token">What the session has seen by now, if there is one.</param>
    /// <param name="raw">Gets the value byte for byte, instead of its text elsewhere; for people only.</param>
    void Read(string key, ReadResult result, SessionToken? token = null, Stream? raw = null);

    void Write(string key, WriteResult result, SessionToken? token = null);

    /// <summary>What became of a batch: of one that was applied its branch, and what each of that branch's operations came to.</summary>
    void Batch(BatchOperation batch, WriteResult result, SessionToken? token = null);

    /// <summary>What became of all keys with a prefix.</summary>
    void Deleted(DeletedKeys deleted, SessionToken? token = null);

    void Entry(KeyValueEntry entry);

    /// <summary>What a watch tells: all changes of a revision, or that it has come further.</summary>
    void Watched(WatchBatch batch);

    /// <summary>A watch has ended; with the token, if there is one, another goes on behind it.</summary>
    void WatchEnded(WatchToken? token);

    /// <summary>A watch cannot go on, because changes are not remembered so long; what was told before is all there was.</summary>
    void WatchCompacted(WatchCompactedException exception);

    /// <summary>A scan has come to its limit; with the token, if there is one, another goes on behind it.</summary>
    void ScanStopped(ScanToken? token);

    /// <summary>All entries of a snapshot were written. A watch from the token reports the later changes.</summary>
    void SnapshotEnded(WatchToken token);

    /// <summary>A scan or watch cannot go on; what was told before is valid but not all.</summary>
    void ScanRefused(RejectionReason reason, string detail);

    /// <param name="ring">The ring. Null if it is not known.</param>
    /// <param name="replicas">The state of every replica.</param>
    /// <param name="security">How the system is protected.</param>
    /// <param name="verdict">Whether the next silo may be stopped. Null: nobody has judged that.</param>
    void Status(RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas, SystemSecurity security, StatusVerdict? verdict = null);

    void Keyspaces(IReadOnlyList<KeyspaceDescriptor> keyspaces);

    /// <summary>A keyspace was created or altered, or not.</summary>
    void KeyspaceChanged(string name, WriteResult result);

    /// <summary>A keyspace was dropped, or not.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="isForGood">False if it can be restored.</param>
    /// <param name="isDropped">True if it is gone. After an unknown outcome, some of its shards may still serve requests.</param>
    /// <param name="result">The outcome.</param>
    void KeyspaceDropped(string name, bool isForGood, bool isDropped, WriteResult result);

    /// <summary>The dropped keyspaces that can be restored.</summary>
    void DroppedKeyspaces(IReadOnlyList<DroppedKeyspace> keyspaces);

    /// <summary>A dropped keyspace was restored, or not.</summary>
    void KeyspaceRestored(string name, OperatorReply reply);

    /// <summary>A dropped keyspace was erased, or not.</summary>
    void KeyspaceErased(string name, OperatorReply reply);

    /// <summary>The shards of a keyspace get other replicas, or not. Null: those of all keyspaces.</summary>
    void ReplicasAltered(string? keyspace, OperatorReply reply);

    /// <summary>A keyspace of registers has new acceptors, or not.</summary>
    void KeyspaceRebuilt(string keyspace, OperatorReply reply);

    /// <summary>How far the shards of a keyspace are with their new replicas.</summary>
    void ReplicasChange(KeyspaceDescriptor keyspace, ReplicaChangeReport report);

    /// <summary>A datacenter was added, or not.</summary>
    void DatacenterAdded(DatacenterId datacenter, OperatorReply reply);

    /// <summary>A datacenter was removed, or not.</summary>
    void DatacenterRemoved(DatacenterId datacenter, OperatorReply reply);

    /// <summary>All replicas of a datacenter begin to move to another one, or not.</summary>
    void DatacenterReplaced(DatacenterId datacenter, DatacenterId successor, OperatorReply reply);

    /// <summary>The datacenters of the system.</summary>
    void Datacenters(IReadOnlyList<ListedDatacenter> datacenters);

    /// <summary>A silo was forgotten, or not.</summary>
    void SiloForgotten(string silo, ForgetSiloReply reply);

    /// <summary>All replicas leave a silo, or no longer, or neither.</summary>
    void SiloDrained(SiloName silo, bool isLeaving, OperatorReply reply);

    /// <summary>A silo without replicas was removed, or not.</summary>
    void SiloRemoved(SiloName silo, OperatorReply reply);

    /// <summary>A replica moves to a silo, or not.</summary>
    void ReplicaMoved(ReplicaAddress replica, SiloName silo, OperatorReply reply);

    /// <summary>How the replicas of each datacenter are spread over its silos, and what moves.</summary>
    void Balance(IReadOnlyList<(DatacenterId Datacenter, BalanceReport Report)> reports);

    /// <summary>The replicas of a datacenter are spread evenly from now on, or no longer, or neither.</summary>
    void BalanceChanged(DatacenterId datacenter, bool isOn, OperatorReply reply);

    /// <summary>A user has other rights from now on, or not.</summary>
    void RightsChanged(string user, OperatorReply reply);

    /// <summary>The rights of all users.</summary>
    void Roles(RoleReport report);

    /// <summary>Who runs this command, and his rights.</summary>
    void Caller(CallerReport report);

    /// <summary>A token was created, or not. Only if it was, its text is told.</summary>
    void TokenCreated(string id, string user, string token, OperatorReply reply);

    /// <summary>A token was revoked, or not.</summary>
    void TokenRevoked(string id, OperatorReply reply);

    /// <summary>The tokens of all users.</summary>
    void Tokens(IReadOnlyList<TokenInfo> tokens);

    void Loaded(LoadSummary summary);
}
