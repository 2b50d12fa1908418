using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.OrleansProviders.Queueing;

/// <summary>Passes writes, the reads of activations and paged scans through a queue. Providers make no other calls in numbers.</summary>
internal sealed class QueuedClient(IMultiDcClient inner, CallQueue queue, CallKind readKind) : DelegatingMultiDcClient(inner)
{
    // So 8 MiB of values are in progress at most, or 16 scans. A scan asks every shard, in calls that it shares with nobody.
    private const int BytesOfPlace = 4096;
    private const int PlacesOfScan = ProviderQueues.Places / 16;

    // A page of one shard has up to 256 KiB.
    private const int PlacesOfPage = 16;

    // Scans are slow, and Orleans sets no time limit for those of its reminder service. So they wait several times.
    private const int WaitsOfScan = 4;

    private readonly MergedReads<ReadResult> gets = new(
        queue, 1, static read => read is ReadRejected { Reason: RejectionReason.Overloaded },
        static detail => new ReadRejected(RejectionReason.Overloaded, detail));

    private readonly MergedReads<ScanPage> scans = new(
        queue, PlacesOfScan, static page => page.Rejection is { Reason: RejectionReason.Overloaded },
        static detail => new([], null, new(RejectionReason.Overloaded, detail)));

    public override Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        if (level is { Kind: not ReadLevelKind.Linearizable, Minimum: null })
        {
            return Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
        }

        return gets.ReadAsync(
            $"{keyspace} {NameOf(key)} {level.Minimum}", readKind,
            () => Inner.GetAsync(keyspace, key, level, timeout ?? queue.CallTimeout, CancellationToken.None), cancellationToken);
    }

    public override Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) => queue.RunAsync(
        CallKind.Write, 1 + (BytesOf(operation) / BytesOfPlace),
        () => Inner.WriteAsync(keyspace, operation, timeout ?? queue.CallTimeout, cancellationToken),
        static result => result is Rejected { Reason: RejectionReason.Overloaded },
        static detail => new Rejected(RejectionReason.Overloaded, detail), cancellationToken);

    public override Task<ShardPage> ScanShardAsync(ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken) =>
        queue.RunAsync(
            readKind, PlacesOfPage, () => Inner.ScanShardAsync(request, timeout ?? queue.CallTimeout, cancellationToken),
            static page => page.Rejection is { Reason: RejectionReason.Overloaded },
            static detail => ShardPage.Of(new(RejectionReason.Overloaded, detail)), cancellationToken);

    // It reads all entries first. A caller who kept its places while it handles them could wait for itself.
    public override async IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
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
                var entries = Inner.ScanPagedAsync(keyspace, keys, backwards, timeout ?? queue.CallTimeout, CancellationToken.None);
                return new(await entries.ToListAsync(CancellationToken.None).ConfigureAwait(false), null);
            }
            catch (MultiDcUnavailableException exception)
            {
                return new([], null, new(exception.Reason, exception.Message));
            }
        }
    }

    public override Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        GetAsync(keyspace, key, ReadLevel.Linearizable, timeout, cancellationToken);

    public override Task<WriteResult> PutAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new PutOperation(key, value), timeout, cancellationToken);

    public override Task<WriteResult> DeleteAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new DeleteOperation(key), timeout, cancellationToken);

    public override Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout,
        CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new CompareAndSetOperation(key, expected, value), timeout, cancellationToken);

    public override IAsyncEnumerable<KeyValueEntry> ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);

    public override IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(
        string keyspace, KeyInterval keys, string written, Revision revision, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);

    public override Task<long> CountAsync(string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken).LongCountAsync(cancellationToken).AsTask();

    public override Task<DeletedKeys> DeleteRangeAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken) =>
        DeleteKeyByKeyAsync(keyspace, keys, timeout, cancellationToken);

    protected override IMultiDcClient Wrap(IMultiDcClient inner) => new QueuedClient(inner, queue, readKind);

    private static string NameOf(ReadOnlyMemory<byte>? key) =>
        key is { } bytes ? $"{bytes.Length}:{Encoding.Latin1.GetString(bytes.Span)}" : "";

    private static int BytesOf(WriteOperation operation) => operation switch
    {
        PutOperation put => put.Value.Length,
        BatchOperation batch => batch.Then.Sum(BytesOf),
        _ => 0,
    };
}
