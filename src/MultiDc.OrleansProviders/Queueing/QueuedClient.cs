using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queueing;

/// <summary>Passes writes, linearizable reads and scans through a queue. Providers make no other calls in numbers.</summary>
internal sealed class QueuedClient(IMultiDcClient inner, CallQueue queue, CallKind readKind) : IMultiDcClient
{
    // So 8 MiB of values are in progress at most, or 16 scans. A scan asks every shard, in calls that it shares with nobody.
    private const int BytesOfPlace = 4096;
    private const int PlacesOfScan = ProviderQueues.Places / 16;

    // Scans are slow, and Orleans sets no time limit for those of its reminder service. So they wait several times.
    private const int WaitsOfScan = 4;

    private readonly MergedReads<ReadResult> gets = new(
        queue, 1, static read => read is ReadRejected { Reason: RejectionReason.Overloaded },
        static detail => new ReadRejected(RejectionReason.Overloaded, detail));

    private readonly MergedReads<ScanPage> scans = new(
        queue, PlacesOfScan, static page => page.Rejection is { Reason: RejectionReason.Overloaded },
        static detail => new([], null, new(RejectionReason.Overloaded, detail)));

    public IValueSerializer ValueSerializer => inner.ValueSerializer;

    public Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken) =>
        level.Kind != ReadLevelKind.Linearizable ? inner.GetAsync(keyspace, key, level, timeout, cancellationToken) : gets.ReadAsync(
            $"{keyspace} {NameOf(key)}", readKind,
            () => inner.GetAsync(keyspace, key, level, timeout ?? queue.CallTimeout, CancellationToken.None), cancellationToken);

    public Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) => queue.RunAsync(
        CallKind.Write, 1 + (BytesOf(operation) / BytesOfPlace),
        () => inner.WriteAsync(keyspace, operation, timeout ?? queue.CallTimeout, cancellationToken),
        static result => result is Rejected { Reason: RejectionReason.Overloaded },
        static detail => new Rejected(RejectionReason.Overloaded, detail), cancellationToken);

    // It reads all entries first. A caller who kept its places while it handles them could wait for itself.
    public async IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var name = $"{keyspace} {backwards} {NameOf(keys.From)} {NameOf(keys.Before)}";
        var all = await scans.ReadAsync(name, readKind, ReadAllAsync, cancellationToken).ConfigureAwait(false);
        for (var waits = 1; waits < WaitsOfScan && all.Rejection is { Reason: RejectionReason.Overloaded }; waits++)
        {
            all = await scans.ReadAsync(name, readKind, ReadAllAsync, cancellationToken).ConfigureAwait(false);
        }

        foreach (var entry in all.Rejection is { } no ? throw new MultiDcUnavailableException(no.Reason, no.Detail) : all.Entries)
        {
            yield return entry;
        }

        async Task<ScanPage> ReadAllAsync()
        {
            try
            {
                var entries = inner.ScanRangeAsync(keyspace, keys, backwards, timeout ?? queue.CallTimeout, CancellationToken.None);
                return new(await entries.ToListAsync(CancellationToken.None).ConfigureAwait(false), null);
            }
            catch (MultiDcUnavailableException exception)
            {
                return new([], null, new(exception.Reason, exception.Message));
            }
        }
    }

    public Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        GetAsync(keyspace, key, ReadLevel.Linearizable, timeout, cancellationToken);

    public Task<WriteResult> PutAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new PutOperation(key, value), timeout, cancellationToken);

    public Task<WriteResult> DeleteAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new DeleteOperation(key), timeout, cancellationToken);

    public Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout,
        CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new CompareAndSetOperation(key, expected, value), timeout, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanRangeAsync(keyspace, KeyInterval.OfPrefix(prefix), false, timeout, cancellationToken);

    public IMultiDcClient InSession(ReadSession session) => new QueuedClient(inner.InSession(session), queue, readKind);

    public Task<LeaseReply> GetLeaseAsync(
        string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout, CancellationToken cancellationToken) =>
        inner.GetLeaseAsync(keyspace, key, lease, timeout, cancellationToken);

    public Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token, TimeSpan? timeout,
        CancellationToken cancellationToken) => inner.ScanPageAsync(keyspace, prefix, limit, token, timeout, cancellationToken);

    public Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout,
        CancellationToken cancellationToken) => inner.ScanPageAfterAsync(keyspace, prefix, limit, after, timeout, cancellationToken);

    public IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, CancellationToken cancellationToken) =>
        inner.WatchAsync(keyspace, filter, start, timeout, cancellationToken);

    public Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken) =>
        inner.CreateKeyspaceAsync(keyspace, shardCount, cancellationToken);

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken) =>
        inner.CreateKeyspaceAsync(keyspace, cancellationToken);

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken) =>
        inner.AlterKeyspaceAsync(keyspace, change, cancellationToken);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken) =>
        inner.DropKeyspaceAsync(keyspace, cancellationToken);

    public Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken) =>
        inner.ListKeyspacesAsync(cancellationToken);

    public Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken) => inner.GetRingAsync(cancellationToken);

    public Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken) =>
        inner.GetStatusAsync(cancellationToken);

    private static string NameOf(ReadOnlyMemory<byte>? key) =>
        key is { } bytes ? $"{bytes.Length}:{Encoding.Latin1.GetString(bytes.Span)}" : "";

    private static int BytesOf(WriteOperation operation) => operation switch
    {
        PutOperation put => put.Value.Length,
        BatchOperation batch => batch.Then.Sum(BytesOf),
        _ => 0,
    };
}
