namespace MultiDc;

/// <summary>
/// Why a request was rejected. A rejected request has changed nothing, and never will. A new attempt may succeed after
/// <see cref="NotLeader"/>, <see cref="Overloaded"/>, <see cref="NotReady"/>, <see cref="Unavailable"/>, <see cref="TooStale"/> and
/// <see cref="StoreFull"/>. The other reasons depend on the request and the state. The numbers are on the wire.
/// </summary>
public enum RejectionReason
{
    /// <summary>The replica is not its shard's leader. Client libraries follow the hint by themselves.</summary>
    NotLeader = 1,

    /// <summary>A queue is full; try again later.</summary>
    Overloaded = 2,

    /// <summary>The key is not in this shard's range: the caller's ring is out of date.</summary>
    WrongShard = 3,

    /// <summary>Compare-and-set: the key did not have the expected value.</summary>
    PreconditionFailed = 4,

    /// <summary>The shard does not know the session, or has forgotten it because there were too many.</summary>
    SessionExpired = 5,

    /// <summary>The request exceeds a limit or is not well formed. It will always be rejected.</summary>
    InvalidArgument = 6,

    /// <summary>The keyspace does not exist.</summary>
    UnknownKeyspace = 7,

    /// <summary>The datacenter does not exist.</summary>
    UnknownDatacenter = 8,

    /// <summary>The replica is starting, its group expects another store, or the keyspace is being restored.</summary>
    NotReady = 9,

    /// <summary>No leader served the request within its time limit.</summary>
    Unavailable = 10,

    /// <summary>The store has no space left.</summary>
    StoreFull = 11,

    /// <summary>The replica cannot prove that its state is as fresh as requested, because it did not reach its leader.</summary>
    TooStale = 12,

    /// <summary>
    /// The shard is full: it has as many bytes as its keyspace allows (<see cref="Ring.KeyspaceDescriptor.MaxShardBytes"/>). Deletions make
    /// room.
    /// </summary>
    QuotaExceeded = 13,

    /// <summary>The write's fencing token is smaller than one that the shard has seen, so the writer no longer holds its lock.</summary>
    FencingTokenStale = 20,

    /// <summary>The value is not a 64-bit integer in decimal text, without leading zeros or a plus sign.</summary>
    NotAnInteger = 21,

    /// <summary>
    /// The result is too large: an integer does not fit into 64 bits, or a value or a batch's results exceed their limit.
    /// </summary>
    OutOfRange = 22,

    /// <summary>
    /// There is no room for another such thing: a guard, a lease, a key of a lease, a transaction, a role, or a keyspace.
    /// </summary>
    LimitReached = 23,

    /// <summary>The lease does not exist in this shard, has expired, or was revoked.</summary>
    LeaseNotFound = 24,

    /// <summary>The user does not have the right. The detail says which one is missing, and which keys he may use.</summary>
    AccessDenied = 30,

    /// <summary>
    /// The caller has not logged in, or his login no longer holds. Client libraries log in again by themselves, if they have a certificate.
    /// </summary>
    LoginRequired = 31,
}
