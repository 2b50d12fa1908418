using Orleans.Concurrency;

namespace MultiDc.Grains;

/// <summary>
/// One replica of one shard, as clients see it. The key is a <see cref="ReplicaAddress"/>. Only the leader serves requests, except for
/// stale reads and watches. The others reject them with <see cref="RejectionReason.NotLeader"/> and a hint where the leader is. A request
/// that cannot be served gets a result within its timeout, not an exception. Exceptions come from Orleans, when a silo or connection is
/// lost, and leave the outcome of a write unknown. <c>IMultiDcClient</c> handles all that. Call this interface only to build such a client.
/// </summary>
[Alias("MultiDc.IReplicaGrain")]
internal interface IReplicaGrain : IGrainWithStringKey
{
    /// <summary>Opens a session for writes. When a shard has too many sessions, it forgets the least recently used one.</summary>
    [AlwaysInterleave, Alias("OpenSession")]
    Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request);

    /// <summary>
    /// Writes once, however often the request is repeated with the same session and sequence. <see cref="RejectionReason.SessionExpired"/>
    /// means that the session is gone, and that this request has not written.
    /// </summary>
    [AlwaysInterleave, Alias("Write")]
    Task<WriteResult> WriteAsync(WriteRequest request);

    /// <summary>
    /// Runs independent writes in this order, as if each had been requested separately. Returns when all are decided, or when the last
    /// timeout has passed.
    /// </summary>
    [AlwaysInterleave, Alias("WriteMany")]
    Task<WriteManyReply> WriteManyAsync(WriteManyRequest request);

    /// <summary>Reads one key, linearizably.</summary>
    [AlwaysInterleave, Alias("Read")]
    Task<ReadResult> ReadAsync(ReadRequest request);

    /// <summary>
    /// Reads several keys, each linearizably, possibly at different revisions. If the reply would become large, it contains only the first
    /// results, but at least one.
    /// </summary>
    [AlwaysInterleave, Alias("ReadMany")]
    Task<ReadManyReply> ReadManyAsync(ReadManyRequest request);

    /// <summary>
    /// Reads one key from this replica's own state, even if it is not the leader. Returns <see cref="RejectionReason.TooStale"/> if the
    /// replica cannot prove that its state is fresh enough.
    /// </summary>
    [AlwaysInterleave, Alias("ReadStale")]
    Task<ReadResult> ReadStaleAsync(StaleReadRequest request);

    /// <summary>
    /// Reads one key from this replica's own state, as soon as that has reached a revision. Returns <see cref="RejectionReason.TooStale"/>
    /// if it does not reach it in time.
    /// </summary>
    [AlwaysInterleave, Alias("ReadAtLeast")]
    Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request);

    /// <summary>Reads one key linearizably from this replica's own state, after it has got the commit index from the leader.</summary>
    [AlwaysInterleave, Alias("ReadByFollower")]
    Task<ReadResult> ReadByFollowerAsync(ReadRequest request);

    /// <summary>Reads a page of the shard's keys in key order. Each page is one linearizable read.</summary>
    [AlwaysInterleave, Alias("Scan")]
    Task<ScanReply> ScanAsync(ScanRequest request);

    /// <summary>Reads a lease of the shard, linearizably.</summary>
    [AlwaysInterleave, Alias("ReadLease")]
    Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request);

    /// <summary>
    /// Returns the changes after a revision, even if this replica is not the leader. If there are none, it waits for a while. A caller that
    /// continues at another replica misses no change and gets none twice.
    /// </summary>
    [AlwaysInterleave, Alias("Watch"), ResponseTimeout(WatchRequest.LongestCallText)]
    Task<WatchReply> WatchAsync(WatchRequest request);

    /// <summary>Returns what the replica knows about itself. It asks no other replica.</summary>
    [AlwaysInterleave, Alias("GetStatus")]
    Task<ReplicaStatus> GetStatusAsync();

    /// <summary>Asks the leader to hand its leadership to the replica in another datacenter (dissertation §3.10).</summary>
    /// <returns>True if this replica was the leader and has begun the transfer.</returns>
    [AlwaysInterleave, Alias("TransferLeadership")]
    Task<bool> TransferLeadershipAsync(DatacenterId to);
}

/// <summary>A request to open a session.</summary>
/// <param name="Timeout">The time limit for the replica.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.OpenSessionRequest")]
internal sealed record OpenSessionRequest([property: Id(0)] TimeSpan Timeout) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(1)]
    public byte[]? Ticket { get; init; }

    /// <inheritdoc cref="WriteRequest.HasPriority"/>
    [Id(2)]
    internal bool HasPriority { get; init; }

    /// <summary>A random value that all attempts of one opening share.</summary>
    [Id(3)]
    internal Guid? OpeningId { get; init; }
}

/// <summary>The new session, or why there is none.</summary>
/// <param name="Session">The session. Null if the outcome is not <see cref="Applied"/>.</param>
/// <param name="Outcome">What happened. If it is unknown, an unused session may remain, which expires.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.OpenSessionReply")]
internal sealed record OpenSessionReply([property: Id(0)] SessionId? Session, [property: Id(1)] WriteResult Outcome)
{
    /// <summary>
    /// Proves to every replica whose session it is. Writes in the session carry it. Null if they need none.
    /// </summary>
    [Id(2)]
    public byte[]? Proof { get; init; }
}

/// <summary>A write.</summary>
/// <param name="Session">An open session of this shard.</param>
/// <param name="Sequence">The write's number in the session.</param>
/// <param name="Operation">The operation.</param>
/// <param name="Timeout">The time limit for the replica. After that, the result is <see cref="Unknown"/>.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.WriteRequest")]
internal sealed record WriteRequest(
    [property: Id(0)] SessionId Session, [property: Id(1)] SessionSequence Sequence, [property: Id(2)] WriteOperation Operation, [property: Id(3)] TimeSpan Timeout) : ITicketedRequest
{
    /// <summary>
    /// The ticket of the user, from <see cref="IAccessGrain"/>. Null if he has not logged in.
    /// </summary>
    [Id(4)]
    public byte[]? Ticket { get; init; }

    /// <summary>The <see cref="OpenSessionReply.Proof"/> of the session. Null if it has none.</summary>
    [Id(5)]
    public byte[]? SessionProof { get; init; }

    /// <summary>The caller's span, as a W3C traceparent. Null if it is not recorded.</summary>
    [Id(6)]
    public string? TraceParent { get; init; }

    /// <summary>True if it may use the replica's reserve.</summary>
    [Id(7)]
    internal bool HasPriority { get; init; }

    /// <summary>See <see cref="RequestOrigin"/>.</summary>
    [Id(8)]
    internal uint Origin { get; init; }

    /// <summary>The datacenter whose follower has got an <see cref="AwaitOutcomeOperation"/> for this write. Null if none has.</summary>
    [Id(9)]
    internal string? AwaitedIn { get; init; }
}

/// <summary>Writes of one or more callers, in order.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.WriteManyRequest")]
internal sealed record WriteManyRequest([property: Id(0)] WriteRequest[] Writes) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(1)]
    public byte[]? Ticket { get; init; }
}

/// <summary>The results of several writes.</summary>
/// <param name="Results">The results, in the order of the writes.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WriteManyReply")]
internal sealed record WriteManyReply([property: Id(0)] WriteResult[] Results);

/// <summary>Reads of one or more callers.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.ReadManyRequest")]
internal sealed record ReadManyRequest([property: Id(0)] ReadRequest[] Reads) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(1)]
    public byte[]? Ticket { get; init; }

    /// <summary>True if the reads are of one caller, so that all of them may wait for a transaction that holds a key.</summary>
    [Id(2)]
    internal bool MayWait { get; init; }
}

/// <summary>The results of several reads.</summary>
/// <param name="Results">The results of the first reads, in their order. The other reads did not run.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReadManyReply")]
internal sealed record ReadManyReply([property: Id(0)] ReadResult[] Results);

/// <summary>A read.</summary>
/// <param name="Key">The key.</param>
/// <param name="Timeout">The time limit for the replica.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.ReadRequest")]
internal sealed record ReadRequest([property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] TimeSpan Timeout) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(2)]
    public byte[]? Ticket { get; init; }

    /// <inheritdoc cref="WriteRequest.HasPriority"/>
    [Id(3)]
    internal bool HasPriority { get; init; }

    /// <summary>See <see cref="RequestOrigin"/>.</summary>
    [Id(4)]
    internal uint Origin { get; init; }

    /// <summary>
    /// True if the caller checks the read later. The leader may then skip its confirmation, and says so: the result has no
    /// <see cref="ReadServed.Staleness"/>.
    /// </summary>
    [Id(5)]
    internal bool MayBeStale { get; init; }

    /// <summary>True if a follower may serve the read.</summary>
    [Id(6)]
    internal bool AllowsFollower { get; init; }

    /// <summary>
    /// If set, a replica that has applied this revision may answer without a confirmation.
    /// </summary>
    [Id(7)]
    internal ulong? AtLeast { get; init; }
}

/// <summary>A read of a replica's own state.</summary>
/// <param name="Key">The key.</param>
/// <param name="MaxStaleness">The greatest allowed age of the state. Null: any age.</param>
/// <param name="Timeout">How long the replica may take to find out the age of its state.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.StaleReadRequest")]
internal sealed record StaleReadRequest(
    [property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] TimeSpan? MaxStaleness, [property: Id(2)] TimeSpan Timeout) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(3)]
    public byte[]? Ticket { get; init; }
}

/// <summary>A read of a replica's own state, which must have reached a revision.</summary>
/// <param name="Key">The key.</param>
/// <param name="AtLeast">The revision that must be applied.</param>
/// <param name="Timeout">How long the replica may wait for it.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReadAtLeastRequest")]
internal sealed record ReadAtLeastRequest(
    [property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] Revision AtLeast, [property: Id(2)] TimeSpan Timeout) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(3)]
    public byte[]? Ticket { get; init; }
}

/// <summary>The status of a replica.</summary>
/// <param name="Replica">The key of the replica's grain.</param>
/// <param name="Silo">The name of its silo.</param>
/// <param name="State">
/// One of <c>founding</c>, <c>joining</c>, <c>presenting</c>, <c>running</c>, <c>refused</c>, <c>dropped</c>, <c>stopped</c>.
/// </param>
/// <param name="Detail">Why the replica is not running, or what is wrong with its silo. Otherwise empty.</param>
/// <param name="Role">Its Raft role, or <c>Witness</c>.</param>
/// <param name="Term">Its Raft term.</param>
/// <param name="Leader">The datacenter of the leader, as far as the replica knows.</param>
/// <param name="CommitIndex">Its commit index.</param>
/// <param name="AppliedIndex">Its applied index.</param>
/// <param name="LastIndex">The last index of its log.</param>
/// <param name="Epoch">How often its store has opened it.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaStatus")]
public sealed record ReplicaStatus(
    [property: Id(0)] string Replica,
    [property: Id(1)] string Silo,
    [property: Id(2)] string State,
    [property: Id(3)] string Detail,
    [property: Id(4)] string Role,
    [property: Id(5)] ulong Term,
    [property: Id(6)] DatacenterId? Leader,
    [property: Id(7)] ulong CommitIndex,
    [property: Id(8)] ulong AppliedIndex,
    [property: Id(9)] ulong LastIndex,
    [property: Id(10)] ulong Epoch)
{
    /// <summary>The <see cref="State"/> in answers to callers who may not see it. <see cref="Detail"/> says why.</summary>
    public const string Denied = "denied";

    /// <summary>The <see cref="Replica"/> of the entry that stands for the replicas of all keyspaces, if these are not known.</summary>
    public const string Others = "*";

    /// <summary>The number of the leading replica in <see cref="Leader"/>. 0: the first.</summary>
    [Id(11)]
    public int LeaderOrdinal { get; init; }

    /// <summary>If it leads: the replicas that are behind. Null if none is.</summary>
    [Id(12)]
    internal ReplicaCatchUp[]? CatchUps { get; init; }

    /// <summary>The bytes of its keys and values. Null if they are not counted.</summary>
    [Id(13)]
    internal long? Bytes { get; init; }

    /// <summary>True if it receives the heartbeats of <see cref="Leader"/>. An idle shard has none.</summary>
    [Id(14)]
    internal bool HearsLeader { get; init; }

    /// <summary>The place of the leader, as far as the replica knows.</summary>
    public ReplicaPlace? LeaderPlace => Leader is { } leader ? new(leader, Math.Max(1, LeaderOrdinal)) : null;

    /// <summary>Null if its silo knows of no slow or refused silo, and no link at risk.</summary>
    [Id(15)]
    internal SiloHealth? Health { get; init; }

    /// <summary>True during the first 30 seconds in which it fetches its watch history from other replicas.</summary>
    [Id(16)]
    internal bool IsFetchingHistory { get; init; }
}
