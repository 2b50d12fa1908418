using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>
/// A strongly consistent key-value store over several datacenters. Operations on a key are linearizable: each takes effect at one moment
/// between its call and its result. A caller or the keyspace can ask for less. Keys and values are bytes, see <see cref="KeyLimits"/>.
/// Extension methods accept text. Safe for concurrent use. One client per process is enough.
/// To wrap a client, derive from <see cref="DelegatingMultiDcClient"/>.
/// </summary>
public interface IMultiDcClient
{
    /// <summary>Reads a key.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>
    /// <see cref="ReadServed"/> with the entry, which is null if the key is absent, or <see cref="ReadRejected"/>. The entry is never
    /// stale, unless the keyspace has another default (<see cref="KeyspaceDescriptor.ReadDefault"/>) or this client belongs to a session.
    /// </returns>
    Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Reads a key with the given freshness.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="level">
    /// How fresh the value must be. Except for linearizable reads, the local datacenter serves the read if it can, and asks no other
    /// datacenter.
    /// </param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>
    /// <see cref="ReadServed"/> with the greatest possible age of the state and the datacenter that served it, or
    /// <see cref="ReadRejected"/>. A read with a bound is rejected as <see cref="RejectionReason.TooStale"/> if no reachable replica can
    /// prove that its state is fresh enough.
    /// </returns>
    Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns this client for use in a session. Reads without a level are then <see cref="ReadLevel.Session"/> reads, and the session
    /// remembers everything that is read, scanned, watched and written. It does not remember writes whose outcome is <see cref="Unknown"/>.
    /// A batch of a watch counts from the moment when the caller gets it: later reads are at least as new. This call is cheap: use it for
    /// each web request.
    /// </summary>
    /// <param name="session">A new session, or one that continues from a token.</param>
    IMultiDcClient InSession(ReadSession session);

    /// <summary>
    /// Returns a client for the few small calls that must get through an overload, such as heartbeats. Its writes to one shard, its
    /// linearizable reads and its scans have places of their own, in this process and at the leader. Renewals of leases always use them.
    /// </summary>
    IMultiDcClient WithPriority() => this;

    /// <summary>
    /// Returns a client that writes only to this keyspace, and never to a later one with the same name. Other writes are rejected with
    /// <see cref="RejectionReason.UnknownKeyspace"/>. Reads still follow the name. A class that wraps a client must pass this call on,
    /// as <see cref="DelegatingMultiDcClient"/> does: the default implementation gives no protection.
    /// </summary>
    /// <param name="keyspace">A keyspace from <see cref="ListKeyspacesAsync"/>.</param>
    IMultiDcClient WritingOnlyTo(KeyspaceDescriptor keyspace) => this;

    /// <summary>Sets a key.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/> with the revision. <see cref="Rejected"/> if the write did not happen and never will: with
    /// <see cref="RejectionReason.InvalidArgument"/> if it exceeds a limit (<see cref="KeyLimits"/>, or one of the keyspace), with
    /// <see cref="RejectionReason.Unavailable"/> if no leader was reached in time. <see cref="Unknown"/> if the write was sent but not
    /// answered in time.
    /// </returns>
    Task<WriteResult> PutAsync(string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns><see cref="Applied"/>, also if the key was absent. Otherwise see <see cref="PutAsync"/>.</returns>
    Task<WriteResult> DeleteAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Sets a key if it has the expected value.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="expected">The expected value. Null: the key must be absent.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/>. <see cref="Rejected"/> with <see cref="RejectionReason.PreconditionFailed"/> if the key has another value;
    /// <see cref="Rejected.Revision"/> is the revision at which this was found. Otherwise see <see cref="PutAsync"/>.
    /// </returns>
    Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Runs any write operation, once. <see cref="MultiDcClientOperationExtensions"/> has methods for the single operations. The client
    /// retries until the time limit, also when the leader changes.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="operation">The operation. The keys of a batch may be in several shards only in a keyspace with transactions.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/>; some operations return an <see cref="AppliedNumber"/> or <see cref="AppliedBatch"/>. <see cref="Rejected"/>,
    /// with <see cref="RejectionReason.InvalidArgument"/> if the operation is not well formed. Or <see cref="Unknown"/>.
    /// </returns>
    Task<WriteResult> WriteAsync(string keyspace, WriteOperation operation, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Reads a lease, linearizably.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">Any key of the lease's shard, such as the one that was used to grant it.</param>
    /// <param name="lease">The lease.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>The lease, or null if it does not exist; or why the read was not served.</returns>
    Task<LeaseReply> GetLeaseAsync(string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns all entries with a prefix, in key order. They contain every write that was acknowledged before the scan, and each batch
    /// and transaction completely or not at all. A prefix with a whole <c>{tag}</c> asks only one shard.
    /// </summary>
    /// <remarks>
    /// The scan reads all entries before it returns the first, and keeps them in a temporary file if they exceed 16 MiB. If you need only
    /// the first entries, use <see cref="ScanPagedAsync"/> or <see cref="ScanPageAsync"/>.
    /// </remarks>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="prefix">The prefix. Empty: all keys.</param>
    /// <param name="timeout">The time limit for each page. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">A shard did not answer in time, or the temporary file cannot be written.</exception>
    IAsyncEnumerable<KeyValueEntry> ScanAsync(string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Returns all entries in an interval of keys, in key order or backwards. Otherwise like <see cref="ScanAsync"/>.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">The interval, such as <see cref="KeyInterval.OfPrefix(string)"/>.</param>
    /// <param name="backwards">True to start with the last key.</param>
    /// <param name="timeout">The time limit for each page. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">A shard did not answer in time, or the temporary file cannot be written.</exception>
    IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
        string keyspace, KeyInterval keys, bool backwards = false, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var found = ScanAsync(keyspace, keys.Prefix, timeout, cancellationToken).Where(entry => keys.Contains(entry.Key.Span));
        return backwards ? found.Reverse() : found;
    }

    /// <summary>
    /// Returns the entries of an interval as their pages arrive, so that taking only the first ones is cheap. Each page of each shard is a
    /// linearizable read, but the entries can contain a part of a batch or transaction.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">The interval, such as <see cref="KeyInterval.OfPrefix(string)"/>.</param>
    /// <param name="backwards">True to start with the last key.</param>
    /// <param name="timeout">The time limit for each page. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">
    /// A shard did not answer in time. The entries before that are valid, but incomplete.
    /// </exception>
    IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
        string keyspace, KeyInterval keys, bool backwards = false, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        ScanRangeAsync(keyspace, keys, backwards, timeout, cancellationToken);

    /// <summary>
    /// Scans for a copy that a watch completes. Each page comes from the nearest replica if that has reached the token, and otherwise from
    /// the leader. It does not wait for transactions, and it reads up to 32 MiB ahead.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">Which keys.</param>
    /// <param name="atLeast">The token of a watch of all keys.</param>
    /// <param name="timeout">The time limit for each page.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    /// <exception cref="MultiDcUnavailableException">A page was not served, or the keyspace no longer has the token's shards.</exception>
    IAsyncEnumerable<KeyValueEntry> ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);

    /// <summary>
    /// Scans a state that includes a known write, like a get with <see cref="ReadLevel.AtLeast"/>. The local replica answers if it has
    /// applied that write, and does not wait for transactions. Otherwise the scan is linearizable. It also is unless the keyspace is
    /// hashed, and all keys of the interval have the <c>{tag}</c> of the written key.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">Which keys.</param>
    /// <param name="written">A key of that write.</param>
    /// <param name="revision">The revision of that write, which must have been within one shard.</param>
    /// <param name="timeout">The time limit for each page.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    /// <exception cref="MultiDcUnavailableException">A page was not served.</exception>
    IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(
        string keyspace, KeyInterval keys, string written, Revision revision, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);

    /// <summary>Reads one page from one shard, together with its index trackers. Grain indexes are built on this.</summary>
    /// <param name="request">Which page.</param>
    /// <param name="timeout">The time limit.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    [System.ComponentModel.EditorBrowsable(System.ComponentModel.EditorBrowsableState.Never)]
    Task<ShardPage> ScanShardAsync(ShardPageRequest request, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Task.FromResult(ShardPage.Of(new(RejectionReason.InvalidArgument, $"{GetType().Name} cannot scan single shards")));

    /// <summary>The time limit of calls that specify none. See <see cref="MultiDcClientOptions.DefaultTimeout"/>.</summary>
    TimeSpan DefaultTimeout => new MultiDcClientOptions().DefaultTimeout;

    /// <summary>
    /// Counts the keys that <see cref="ScanAsync"/> would return, so the count includes each batch and transaction completely or not at
    /// all. Only the values that change meanwhile are transferred.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">The interval, such as <see cref="KeyInterval.OfPrefix(string)"/>.</param>
    /// <param name="timeout">The time limit for each page. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">A shard did not answer in time.</exception>
    async Task<long> CountAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await ScanRangeAsync(keyspace, keys, false, timeout, cancellationToken).LongCountAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Lists keys page by page and deletes them. This is not atomic: others can see that only some of the keys are gone, and keys that are
    /// written meanwhile may stay. If a key cannot be deleted, no further page is started. It is safe to repeat the call, which continues
    /// with the remaining keys.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">The interval, such as <see cref="KeyInterval.OfPrefix(string)"/>.</param>
    /// <param name="timeout">
    /// The time limit for each page and each deletion. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. Some keys may be deleted.
    /// </param>
    /// <returns>The number of deleted keys, and why some are left.</returns>
    Task<DeletedKeys> DeleteRangeAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var entries = ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);
        return RangeDeletion.DeleteAsync(this, keyspace, entries, timeout, cancellationToken);
    }

    /// <summary>The maximum number of entries in a <see cref="ScanPage"/>.</summary>
    const int MaxScanPageEntries = 10_000;

    /// <summary>
    /// Returns one page of the entries with a prefix, in key order over all shards, and a token for the next page. Any process in any
    /// datacenter can continue with the token.
    /// </summary>
    /// <remarks>
    /// Each shard contributes to a page by linearizable reads of at most 256 entries. A page that needs several reads is not a snapshot,
    /// and neither is the whole scan. A key that exists throughout the scan is returned exactly once. A key that is created or deleted
    /// during the scan is returned once or not at all.
    /// </remarks>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="prefix">The prefix. Empty: all keys. It must be the same for all pages of a scan.</param>
    /// <param name="limit">The maximum number of entries, 1 to <see cref="MaxScanPageEntries"/>. Only the last page has fewer.</param>
    /// <param name="token">The token of the previous page. Null: return the first page.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>
    /// The page, or why there is none. <see cref="RejectionReason.InvalidArgument"/> if the token belongs to another keyspace or prefix, or
    /// to a dropped keyspace of the same name.
    /// </returns>
    Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the first page after a key, whether that key exists or not. <see cref="ScanPageAsync"/> continues with the page's token.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="prefix">The prefix. Empty: all keys.</param>
    /// <param name="limit">The maximum number of entries, 1 to <see cref="MaxScanPageEntries"/>.</param>
    /// <param name="after">The page contains only greater keys. This key need not have the prefix.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the changes of the watched keys. The revisions of a shard come in order, each once, with all its changes. Revisions of
    /// different shards have no order.
    /// </summary>
    /// <remarks>
    /// The local datacenter's replica serves the watch, or another one if that is not available. The watch continues by itself when leaders
    /// change, silos fail or connections are lost. Some batches have no events: they are progress marks. A watch from
    /// <see cref="WatchStart.Now"/> begins with one. The client requests the next pages only when the consumer takes batches, so a slow
    /// consumer does not slow down others.
    /// </remarks>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="filter">One key, or a prefix.</param>
    /// <param name="start">Where the watch begins.</param>
    /// <param name="timeout">How long a shard may be unreachable before the watch ends. Null: no limit.</param>
    /// <param name="cancellationToken">Ends the watch with <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="WatchCompactedException">
    /// The next changes are no longer available, because the token is too old or the consumer too slow. Replicas keep a limited number of
    /// bytes of recent changes, in memory only.
    /// </exception>
    /// <exception cref="MultiDcUnavailableException">
    /// The keyspace does not exist, the token belongs to another one, or a shard was unreachable for too long. The batches before that are
    /// complete.
    /// </exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start = default, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Finds an exact cut: one revision for each shard, such that all keys are as they were at one moment during the call. Each transaction
    /// is in it completely or not at all. Backups use it. If keys keep changing, writes wait meanwhile, for at most two seconds at a time.
    /// That needs the right to write the keyspaces. A class that wraps a client must pass this call on, or it is rejected.
    /// </summary>
    /// <param name="keyspaces">The keyspaces. Those with registers are rejected.</param>
    /// <param name="timeout">The time limit for each request. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    Task<KeyspaceCut> FindCutAsync(
        IEnumerable<string> keyspaces, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Task.FromResult(KeyspaceCut.Refused(
            RejectionReason.InvalidArgument,
            $"{GetType().Name} cannot take a consistent snapshot. Make it forward {nameof(FindCutAsync)}, or use the client that it "
            + "wraps"));

    /// <summary>
    /// Reads all entries with a prefix as they were at one instant during the call, and returns a token from which to watch them. See
    /// <see cref="MultiDcKeyspace.ReadSnapshotAsync"/>. A class that wraps a client must forward this call, or it is rejected.
    /// </summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="prefix">The prefix. Empty: all keys.</param>
    /// <param name="options">The memory limit, and what to do if the keys keep changing. Null: the defaults.</param>
    /// <param name="timeout">The timeout of each request. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">There is no snapshot, for the reason that the exception gives.</exception>
    Task<KeyspaceSnapshot> ReadSnapshotAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions? options = null, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Task.FromException<KeyspaceSnapshot>(new MultiDcUnavailableException(
            RejectionReason.InvalidArgument,
            $"{GetType().Name} cannot read a snapshot. Make it forward {nameof(ReadSnapshotAsync)}, or use the client that it wraps"));

    /// <summary>Creates a keyspace.</summary>
    /// <param name="keyspace">The name, see <see cref="Names"/>.</param>
    /// <param name="shardCount">
    /// The number of shards, 1 to <see cref="KeyspaceDescriptor.MaxShardCount"/>. A split can add more later.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome is unknown, and it is safe to repeat the
    /// call.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/>, also if the same keyspace exists. <see cref="Rejected"/> with
    /// <see cref="RejectionReason.PreconditionFailed"/> if a different keyspace has this name, or with
    /// <see cref="RejectionReason.InvalidArgument"/>. Or <see cref="Unknown"/>.
    /// </returns>
    Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken = default);

    /// <summary>Creates a keyspace with options.</summary>
    /// <param name="keyspace">
    /// The keyspace. If its datacenters are default, it uses all. See also <see cref="KeyspaceDescriptor.OfRanges"/>.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome is unknown, and it is safe to repeat the
    /// call.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/>, also if the same keyspace exists. <see cref="Rejected"/> with the reason: for example with
    /// <see cref="RejectionReason.InvalidArgument"/> if the keyspace cannot survive the loss that it must survive. Or
    /// <see cref="Unknown"/>.
    /// </returns>
    Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken = default);

    /// <summary>
    /// Changes the options of a keyspace that can be changed: preferred leaders, the default level of reads, limits, and the survival goal.
    /// Silos use the new options after one or two seconds. Other clients learn them within
    /// <see cref="MultiDcClientOptions.RingRefreshPeriod"/>, while they send requests.
    /// </summary>
    /// <param name="keyspace">The name of the keyspace.</param>
    /// <param name="change">The new options.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome is unknown, and it is safe to repeat the
    /// call.
    /// </param>
    /// <returns><see cref="Applied"/>, <see cref="Rejected"/> with the reason, or <see cref="Unknown"/>.</returns>
    Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Drops a keyspace with all its keys. <see cref="RestoreKeyspaceAsync"/> can undo this for <see cref="DroppedKeyspace.Hours"/> hours,
    /// unless you call <see cref="EraseKeyspaceAsync"/>.
    /// </summary>
    /// <remarks>
    /// After <see cref="Applied"/>, writes, linearizable reads and session reads return <see cref="RejectionReason.UnknownKeyspace"/>, and
    /// watches end. A datacenter that is cut off may serve <see cref="ReadLevel.Local"/> reads, bounded reads and watches until it learns
    /// of the drop. The data uses disk space until it is erased. The name can be reused at once. The new keyspace
    /// is empty, and does not accept tokens of the old one. The operation is linearizable: if several callers drop or alter a keyspace,
    /// each finds it either existing or dropped.
    /// </remarks>
    /// <param name="keyspace">The name of the keyspace.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/>. <see cref="Rejected"/> with <see cref="RejectionReason.UnknownKeyspace"/> if the keyspace does not exist, or
    /// with <see cref="RejectionReason.InvalidArgument"/> if it belongs to the system or is in the silos' configuration.
    /// <see cref="Unknown"/> also if the keyspace is dropped, but not all its shards have confirmed that yet.
    /// </returns>
    Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken = default);

    /// <summary>Brings a dropped keyspace back, with all its keys and settings.</summary>
    /// <param name="keyspace">The name of the keyspace.</param>
    /// <param name="droppedIn">
    /// The <see cref="DroppedKeyspace.DroppedIn"/> of one of the <see cref="RingSnapshot.DroppedKeyspaces"/>. Null if only one
    /// has this name.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome is unknown.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/> or <see cref="Unknown"/>. <see cref="Rejected"/> with <see cref="RejectionReason.UnknownKeyspace"/> if no such
    /// dropped keyspace is kept, or with <see cref="RejectionReason.PreconditionFailed"/> if several are, or if the name is in use.
    /// </returns>
    Task<WriteResult> RestoreKeyspaceAsync(string keyspace, RingVersion? droppedIn = null, CancellationToken cancellationToken = default) =>
        Task.FromResult<WriteResult>(new Rejected(RejectionReason.InvalidArgument, $"{GetType().Name} cannot restore keyspaces"));

    /// <summary>Permanently erases a dropped keyspace, which frees its disk space. A keyspace that is in use is never affected.</summary>
    /// <param name="keyspace">The name of the keyspace.</param>
    /// <param name="droppedIn">
    /// The <see cref="DroppedKeyspace.DroppedIn"/> of one of the <see cref="RingSnapshot.DroppedKeyspaces"/>. Null if only one
    /// has this name.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome is unknown.
    /// </param>
    /// <returns>
    /// <see cref="Applied"/> or <see cref="Unknown"/>. <see cref="Rejected"/> with <see cref="RejectionReason.UnknownKeyspace"/> if no such
    /// dropped keyspace is kept, or with <see cref="RejectionReason.PreconditionFailed"/> if several are.
    /// </returns>
    Task<WriteResult> EraseKeyspaceAsync(string keyspace, RingVersion? droppedIn = null, CancellationToken cancellationToken = default) =>
        Task.FromResult<WriteResult>(new Rejected(RejectionReason.InvalidArgument, $"{GetType().Name} cannot erase keyspaces"));

    /// <summary>
    /// Returns all keyspaces, sorted by name, from the newest ring that a datacenter returns. Null if none has one within the default time
    /// limit. Recent changes may be missing for some seconds.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the newest ring that a datacenter returns. Null if none answers within the default timeout, or if the system is not ready.
    /// Recent changes may be missing for some seconds.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the status of every replica, shard by shard. A replica that does not answer within a second has the state
    /// <c>unreachable</c>, with the reason. The limit is two seconds if its datacenter is not connected yet. The call does not fail if
    /// replicas do. If no datacenter returns the ring, the list has only the replicas of the ring's own shard, and an <c>unreachable</c>
    /// entry named <see cref="ReplicaStatus.Others"/>.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <summary>Converts values of .NET types, see <see cref="MultiDcClientValueExtensions"/>.</summary>
    IValueSerializer ValueSerializer => JsonValueSerializer.Web;

    /// <summary>
    /// The connections to the datacenters, for tools that call grains for which this interface has no method, such as
    /// <see cref="IAccessGrain"/>. Calls have the rights of this client. Null if the client has no connections.
    /// </summary>
    Routing.Links.IDatacenterLinks? Links => null;
}

/// <summary>A scan or watch has ended because a shard was unreachable until the time limit, or rejected the request.</summary>
[GenerateSerializer, Alias("MultiDc.UnavailableException")]
public sealed class MultiDcUnavailableException(RejectionReason reason, string message) : Exception(message)
{
    /// <summary>The reason.</summary>
    [Id(0)]
    public RejectionReason Reason { get; } = reason;
}
