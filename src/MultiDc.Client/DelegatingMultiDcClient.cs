using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Client;

/// <summary>
/// A base class for wrappers that add behavior to a client, such as logging or metrics. It forwards every member of
/// <see cref="IMultiDcClient"/>, including those that later releases add, so you override only the calls that you need.
/// </summary>
/// <remarks>
/// Each member calls the same member of <see cref="Inner"/>. To see all writes to keys, override <see cref="PutAsync"/>,
/// <see cref="DeleteAsync"/>, <see cref="CompareAndSetAsync"/> and <see cref="DeleteRangeAsync"/> as well as <see cref="WriteAsync"/>.
/// The wrapper does not dispose of the inner client.
/// </remarks>
public abstract class DelegatingMultiDcClient : IMultiDcClient, IBindableClient
{
    /// <summary>Creates a wrapper.</summary>
    /// <param name="inner">The client that receives the calls.</param>
    protected DelegatingMultiDcClient(IMultiDcClient inner)
    {
        ArgumentNullException.ThrowIfNull(inner);
        Inner = inner;
    }

    /// <inheritdoc/>
    public virtual IValueSerializer ValueSerializer => Inner.ValueSerializer;

    /// <inheritdoc/>
    public virtual IDatacenterLinks? Links => Inner.Links;

    /// <inheritdoc/>
    public virtual TimeSpan DefaultTimeout => Inner.DefaultTimeout;

    KeyspaceDescriptor? IBindableClient.BoundKeyspace => (Inner as IBindableClient)?.BoundKeyspace;

    bool IBindableClient.GrantsLeasesInBatches => Inner is IBindableClient { GrantsLeasesInBatches: true };

    /// <summary>The client that receives the calls.</summary>
    protected IMultiDcClient Inner { get; }

    /// <inheritdoc/>
    public virtual IMultiDcClient InSession(ReadSession session) => Wrap(Inner.InSession(session));

    /// <inheritdoc/>
    public virtual IMultiDcClient WithPriority() => Wrap(Inner.WithPriority());

    /// <inheritdoc/>
    public virtual IMultiDcClient WritingOnlyTo(KeyspaceDescriptor keyspace) => Wrap(Inner.WritingOnlyTo(keyspace));

    /// <inheritdoc/>
    public virtual Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.GetAsync(keyspace, key, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> PutAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.PutAsync(keyspace, key, value, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> DeleteAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.DeleteAsync(keyspace, key, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.CompareAndSetAsync(keyspace, key, expected, value, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.WriteAsync(keyspace, operation, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<LeaseReply> GetLeaseAsync(
        string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.GetLeaseAsync(keyspace, key, lease, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.ScanAsync(keyspace, prefix, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
        string keyspace, KeyInterval keys, bool backwards = false, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.ScanRangeAsync(keyspace, keys, backwards, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
        string keyspace, KeyInterval keys, bool backwards = false, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.ScanPagedAsync(keyspace, keys, backwards, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KeyValueEntry> ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.ScanAtLeastAsync(keyspace, keys, atLeast, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(
        string keyspace, KeyInterval keys, string written, Revision revision, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.ScanSinceAsync(keyspace, keys, written, revision, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<ShardPage> ScanShardAsync(
        ShardPageRequest request, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.ScanShardAsync(request, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<long> CountAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.CountAsync(keyspace, keys, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<DeletedKeys> DeleteRangeAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.DeleteRangeAsync(keyspace, keys, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token = null, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.ScanPageAsync(keyspace, prefix, limit, token, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.ScanPageAfterAsync(keyspace, prefix, limit, after, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start = default, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.WatchAsync(keyspace, filter, start, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<KeyspaceCut> FindCutAsync(
        IEnumerable<string> keyspaces, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Inner.FindCutAsync(keyspaces, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<KeyspaceSnapshot> ReadSnapshotAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions? options = null, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Inner.ReadSnapshotAsync(keyspace, prefix, options, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken = default) =>
        Inner.CreateKeyspaceAsync(keyspace, shardCount, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken = default) =>
        Inner.CreateKeyspaceAsync(keyspace, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> AlterKeyspaceAsync(
        string keyspace, KeyspaceChange change, CancellationToken cancellationToken = default) =>
        Inner.AlterKeyspaceAsync(keyspace, change, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken = default) =>
        Inner.DropKeyspaceAsync(keyspace, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> RestoreKeyspaceAsync(
        string keyspace, RingVersion? droppedIn = null, CancellationToken cancellationToken = default) =>
        Inner.RestoreKeyspaceAsync(keyspace, droppedIn, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<WriteResult> EraseKeyspaceAsync(
        string keyspace, RingVersion? droppedIn = null, CancellationToken cancellationToken = default) =>
        Inner.EraseKeyspaceAsync(keyspace, droppedIn, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken = default) =>
        Inner.ListKeyspacesAsync(cancellationToken);

    /// <inheritdoc/>
    public virtual Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken = default) =>
        Inner.GetRingAsync(cancellationToken);

    /// <inheritdoc/>
    public virtual Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken = default) =>
        Inner.GetStatusAsync(cancellationToken);

    IMultiDcClient IBindableClient.BindToFirstKeyspace() => Inner is IBindableClient bindable ? Wrap(bindable.BindToFirstKeyspace()) : this;

    /// <summary>
    /// Creates a wrapper like this one around another client. <see cref="InSession"/>, <see cref="WithPriority"/>,
    /// <see cref="WritingOnlyTo"/> and locks call it, so keep it cheap, and share any state with the new wrapper.
    /// </summary>
    /// <param name="inner">A client derived from <see cref="Inner"/>.</param>
    protected abstract IMultiDcClient Wrap(IMultiDcClient inner);

    /// <summary>
    /// Deletes a range through this wrapper's <see cref="ScanPagedAsync"/> and <see cref="DeleteAsync"/>. Call it from an override of
    /// <see cref="DeleteRangeAsync"/> if the wrapper must see each deletion. It is slower, because it reads values and sends no batches.
    /// </summary>
    protected Task<DeletedKeys> DeleteKeyByKeyAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var entries = ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);
        return RangeDeletion.DeleteAsync(this, keyspace, entries, timeout, cancellationToken);
    }
}
