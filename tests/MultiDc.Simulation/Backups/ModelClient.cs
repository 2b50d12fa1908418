using System.Runtime.CompilerServices;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Simulation.Backups;

/// <summary>How one writer reaches its system. Every call takes time, so writes, splits and drops happen between any two of them.</summary>
internal sealed class ModelClient(ModelSystem system, ProcessClock clock, RunRandom random) : IMultiDcClient, IBackupIdentityStore
{
    private const string NoLeader = "no leader";

    public async Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        return system.IsAvailable ? [.. system.Live.Select(static one => one.Descriptor)] : null;
    }

    public Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken) =>
        Task.FromResult<RingSnapshot?>(RingSnapshot.Empty with { Version = new(system.RingVersion) });

    public async Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        if (system.Find(keyspace) is not { } found)
        {
            return new ReadRejected(RejectionReason.UnknownKeyspace, "it was dropped");
        }

        if (!system.IsAvailable)
        {
            return new ReadRejected(RejectionReason.Unavailable, NoLeader);
        }

        return new ReadServed(null, found.Position.RevisionOf(found.Descriptor.ShardOf(key.Span).Number)!.Value);
    }

    public async Task<KeyspaceCut> FindCutAsync(IEnumerable<string> keyspaces, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        var found = keyspaces.Select(system.Find).ToList();
        if (!system.IsAvailable || found.Contains(null))
        {
            return KeyspaceCut.Refused(system.IsAvailable ? RejectionReason.UnknownKeyspace : RejectionReason.Unavailable, NoLeader);
        }

        var cut = new KeyspaceCut(found.ConvertAll(static one => one!.Position), clock.GetUtcNow())
        {
            LastChanges = found.ConvertAll(static one => one!.LastChanges),
        };
        await TravelAsync(cancellationToken);
        return cut;
    }

    public async IAsyncEnumerable<KeyValueEntry> ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var after = "";
        while (true)
        {
            // A scan is slow at times, so that a new writer has to continue it.
            await Task.Delay(random.BetweenMilliseconds(10, random.OneIn(8) ? 100_000 : 2_000), clock, cancellationToken);
            var found = Require(keyspace, atLeast.Keyspace);
            if (!system.IsAvailable)
            {
                throw new MultiDcUnavailableException(RejectionReason.Unavailable, NoLeader);
            }

            var page = found.Keys.Where(one => string.CompareOrdinal(one.Key, after) > 0 && keys.Contains(one.Value.Key.Span))
                .Take(random.Next(2, 12)).ToArray();
            if (page.Length == 0)
            {
                yield break;
            }

            after = page[^1].Key;
            foreach (var (_, entry) in page)
            {
                yield return entry;
            }
        }
    }

    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        var position = start.Token ?? Require(keyspace, null).Position;
        if (start.Token is null)
        {
            yield return new(new(position.Keyspace, 0), position.RevisionOf(0)!.Value, [], position);
        }

        while (true)
        {
            var found = Require(keyspace, position.Keyspace);
            var behind = position.Shards.Where(shard => found.FindNext(shard, position.RevisionOf(shard)!.Value) is not null).ToArray();
            if (behind.Length == 0 || !system.IsAvailable)
            {
                await system.Changed.WaitAsync(cancellationToken);
                await TravelAsync(cancellationToken);
                continue;
            }

            // Shards have no common order.
            var shard = random.Pick(behind);
            var next = found.FindNext(shard, position.RevisionOf(shard)!.Value)!;
            position = position.With(shard, new(next.Number));
            yield return new(new(position.Keyspace, shard), new(next.Number), next.Changes, position);
        }
    }

    async Task<string?> IBackupIdentityStore.ReadAsync()
    {
        await TravelAsync(default);
        return system.IsAvailable ? system.IdentityRecord : throw new IOException(NoLeader);
    }

    async Task<bool> IBackupIdentityStore.TryReplaceAsync(string? expected, string value)
    {
        await TravelAsync(default);
        if (!system.IsAvailable || system.IdentityRecord != expected)
        {
            return false;
        }

        system.IdentityRecord = value;
        await TravelAsync(default);

        // The answer can be lost.
        return !random.OneIn(20);
    }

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

    public Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) => throw Unused();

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

    private static NotSupportedException Unused() => new("the backup writer is not expected to make this call");

    private Task TravelAsync(CancellationToken cancellationToken) =>
        Task.Delay(random.BetweenMilliseconds(1, 300), clock, cancellationToken);

    private ModelKeyspace Require(string keyspace, string? group) =>
        system.Find(keyspace) is { } found && (group is null || group == found.Descriptor.Group) ? found
            : throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, "it was dropped, or has other shards");
}
