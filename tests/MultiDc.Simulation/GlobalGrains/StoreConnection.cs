using System.Runtime.CompilerServices;
using System.Threading.Channels;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>How one process reaches the store. A request can land long after its caller has given up or died.</summary>
internal sealed class StoreConnection(ModelWorld world, SiloClock clock) : FaultyLink(world), IMultiDcClient
{
    private const string NoAnswer = "no answer in time";

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(3);
    private static readonly WatchBatch EmptyBatch = new(new("default", 0), default, [], WatchToken.OfShard("default", 1, 0, new(1)));

    private readonly ModelWorld world = world;

    /// <summary>Raised when the store has applied a batch of this process whose conditions held.</summary>
    public event Action<BatchOperation>? Committed;

    public TimeSpan RejectsWritesUntil { get; set; }

    public TimeSpan WatchesLagUntil { get; set; }

    public Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken) =>
        AskAsync<ReadResult>(
            () => new ReadServed(Read(key, level), world.Store.Revision), new ReadRejected(RejectionReason.Unavailable, NoAnswer),
            timeout, cancellationToken, isLocal: level.Minimum is not null);

    public Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) =>
        AskAsync<WriteResult>(() => Write(operation), new Unknown(NoAnswer), timeout, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanAsync(keys, null, timeout, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(
        string keyspace, KeyInterval keys, string written, Revision revision, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanAsync(keys, revision, timeout, cancellationToken);

    public IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var batches = Channel.CreateUnbounded<WatchBatch>();
        batches.Writer.TryWrite(EmptyBatch);
        world.Store.Changed += change =>
        {
            if (filter.Matches(change.Key.Span) && !clock.IsKilled)
            {
                var lag = new[] { world.Now, CutUntil, WatchesLagUntil }.Max() - world.Now;
                clock.Post(lag + world.NextLatency(), () => batches.Writer.TryWrite(EmptyBatch with { Events = [change] }));
            }
        };
        return batches.Reader.ReadAllAsync(cancellationToken);
    }

    public Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken) => Task.FromResult<RingSnapshot?>(null);

    public Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken) => throw Unused();

    public Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        throw Unused();

    public IMultiDcClient InSession(ReadSession session) => throw Unused();

    public Task<WriteResult> PutAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken) =>
        throw Unused();

    public Task<WriteResult> DeleteAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) => throw Unused();

    public Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout,
        CancellationToken cancellationToken) => throw Unused();

    public Task<LeaseReply> GetLeaseAsync(
        string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout, CancellationToken cancellationToken) => throw Unused();

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout, CancellationToken cancellationToken) => throw Unused();

    public Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token, TimeSpan? timeout,
        CancellationToken cancellationToken) => throw Unused();

    public Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout,
        CancellationToken cancellationToken) => throw Unused();

    public Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken) => throw Unused();

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken) => throw Unused();

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken) =>
        throw Unused();

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken) => throw Unused();

    public Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken) => throw Unused();

    private static NotSupportedException Unused() => new("the providers are not expected to make this call");

    private KeyValueEntry? Read(ReadOnlyMemory<byte> key, ReadLevel level) =>
        level.Minimum is var (_, revision) && world.ReplicaLag > TimeSpan.Zero
            ? world.Store.FindOld(key, world.Now - world.ReplicaLag, revision)
            : world.Store.Find(key);

    private async IAsyncEnumerable<KeyValueEntry> ScanAsync(
        KeyInterval keys, Revision? atLeast, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var found = await AskAsync<KeyValueEntry[]?>(Scan, null, timeout, cancellationToken, isLocal: atLeast is not null);
        foreach (var entry in found ?? throw new MultiDcUnavailableException(RejectionReason.Unavailable, NoAnswer))
        {
            yield return entry;
        }

        KeyValueEntry[] Scan() => atLeast is { } revision && world.ReplicaLag > TimeSpan.Zero
            ? world.Store.ScanOld(keys, world.Now - world.ReplicaLag, revision)
            : world.Store.Scan(keys);
    }

    private TimeSpan? NextDelay(bool isLocal)
    {
        if (world.FixedLatency is not { } latency)
        {
            return NextDelay();
        }

        return isLocal ? TimeSpan.Zero : latency;
    }

    private WriteResult Write(WriteOperation operation)
    {
        var result = world.Now < RejectsWritesUntil ? new Rejected(RejectionReason.Unavailable, "no leader") : world.Store.Write(operation);
        if (result is AppliedBatch { Succeeded: true })
        {
            Committed?.Invoke((BatchOperation)operation);
        }

        return result;
    }

    private Task<T> AskAsync<T>(Func<T> serve, T unanswered, TimeSpan? timeout, CancellationToken cancellationToken, bool isLocal = false)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var answer = new TaskCompletionSource<T>();
        clock.Post(timeout ?? DefaultTimeout, () => answer.TrySetResult(unanswered));
        if (NextDelay(isLocal) is { } there)
        {
            world.Events.After(there, Arrive);
        }

        return answer.Task.WaitAsync(cancellationToken);

        void Arrive()
        {
            var result = serve();
            if (answer.Task.IsCompleted && result is AppliedBatch late)
            {
                world.Note(late.Succeeded ? "LateWriteLanded" : "LateWriteRefused");
            }

            if (NextDelay(isLocal) is { } back)
            {
                clock.Post(back, () => answer.TrySetResult(result));
            }
        }
    }
}
