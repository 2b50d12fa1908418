using MultiDc.Grains;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;

namespace MultiDc.TestingHost.InMemory;

/// <summary>Answers the client as a replica's grain does. All replicas of a shard share one <see cref="MemoryShard"/>.</summary>
internal sealed class MemoryReplica(MemorySystem system, ReplicaAddress address) : IReplicaGrain
{
    private string Dropped => $"keyspace '{Names.KeyspaceOf(address.Shard.Keyspace)}' was dropped";

    private ReadRejected NotServed => new(RejectionReason.UnknownKeyspace, Dropped);

    private Ring.KeyspaceDescriptor? Keyspace => system.Find(address.Shard)?.Keyspace;

    public Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) => Task.FromResult<OpenSessionReply>(
        system.Find(address.Shard)?.Shard.Apply(OpenSessionCommand.Instance) is { } opened
            ? new(opened.Session, opened.Result)
            : new(null, new Rejected(RejectionReason.UnknownKeyspace, Dropped)));

#pragma warning disable ORLEANS0014 // This class only has a grain's interface. It runs in no silo.
    public async Task<WriteResult> WriteAsync(WriteRequest request)
    {
        await WaitWhilePausedAsync().ConfigureAwait(false);
        return Write(request);
    }

    public async Task<WriteManyReply> WriteManyAsync(WriteManyRequest request)
    {
        await WaitWhilePausedAsync().ConfigureAwait(false);
        return new([.. request.Writes.Select(Write)]);
    }
#pragma warning restore ORLEANS0014

    public Task<ReadResult> ReadAsync(Grains.ReadRequest request) => Task.FromResult(Read(request.Key, ReadLevelKind.Linearizable));

    public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) =>
        Task.FromResult(new ReadManyReply([.. request.Reads.Select(read => Read(read.Key, ReadLevelKind.Linearizable))]));

    // The client fills in the level that was asked for.
    public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) => Task.FromResult(Read(request.Key, ReadLevelKind.Local));

    public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) => Task.FromResult(Read(request.Key, ReadLevelKind.Session));

    public Task<ReadResult> ReadByFollowerAsync(Grains.ReadRequest request) => ReadAsync(request);

    public Task<ScanReply> ScanAsync(ScanRequest request)
    {
        if (RestoreGate.FindRefusal(Keyspace, request) is { } closed)
        {
            return Task.FromResult(new ScanReply([], false, closed));
        }

        return Task.FromResult(system.Find(address.Shard)?.Shard.Scan(request) ?? new([], false, NotServed));
    }

    public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) =>
        Task.FromResult(system.Find(address.Shard)?.Shard.ReadLease(request.Lease) ?? new(null, NotServed));

    public async Task<WatchReply> WatchAsync(WatchRequest request)
    {
        if (system.Find(address.Shard) is not (_, var shard))
        {
            return new([], default, null, NotServed);
        }

        var history = shard.History;
        var after = request.After is { Value: 0 } ? shard.First : request.After ?? history.UpTo;
        if (after.Value > history.UpTo.Value)
        {
            var detail = $"shard {address.Shard} has never reached revision {after}: the token belongs to another system";
            return new([], after, null, new(RejectionReason.InvalidArgument, detail));
        }

        if (request.Patience > TimeSpan.Zero && history.TryWait(request.Filter, after) is { } waiter)
        {
            if (history.UpTo == after)
            {
#pragma warning disable ORLEANS0014 // This class only has a grain's interface. It runs in no silo.
                await waiter.Changed.WaitAsync(request.Patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
#pragma warning restore ORLEANS0014
            }

            history.Leave(waiter);
        }

        if (RestoreGate.FindRefusal(Keyspace, request.Filter.Bytes.Span) is { } closed)
        {
            return new([], after, null, closed);
        }

        var page = history.Read(request.Filter, after, request.MaxBytes);
        return history.IsClosed ? new([], after, null, NotServed) : new(page.Revisions, page.UpTo, page.CompactedTo, null);
    }

    public Task<ReplicaStatus> GetStatusAsync()
    {
        var found = system.Find(address.Shard);
        var leader = found?.Keyspace.FullPlaces[0] ?? new(system.Local);
        var applied = found?.Shard.History.UpTo.Value ?? system.Ring.Version.Value;
        var role = address.Place == leader ? "Leader" : "Follower";
        return Task.FromResult(new ReplicaStatus(
            address.ToString(), MemorySystem.SiloOf(address.Datacenter), "running", "", role, 1, leader.Datacenter, applied, applied,
            applied, 1));
    }

    public Task<bool> TransferLeadershipAsync(DatacenterId to) => Task.FromResult(false);

    private Task WaitWhilePausedAsync() => system.Find(address.Shard)?.Shard.WaitWhilePausedAsync() ?? Task.CompletedTask;

    private WriteResult Write(WriteRequest request) =>
        system.Find(address.Shard) is not var (keyspace, shard) ? new Rejected(RejectionReason.UnknownKeyspace, Dropped)
        : RestoreGate.FindRefusal(keyspace, request.Operation.Content) is { } closed ? closed
        : request.Operation is BatchOperation batch && batch.Keys.Any(key => keyspace.ShardOf(key.Span) != address.Shard)
            ? new MemoryTransaction(system, keyspace, batch).Commit(request) ?? new Rejected(RejectionReason.UnknownKeyspace, Dropped)
        : ClientRequests.DescribeOverQuota(address.Shard, request.Operation, shard.Bytes, keyspace.MaxShardBytes) is { } full
            ? new Rejected(RejectionReason.QuotaExceeded, full)
        : shard.Apply(new WriteCommand(request.Session, request.Sequence, ClientRequests.WithGrant(request.Operation))).Result;

    private ReadResult Read(ReadOnlyMemory<byte> key, ReadLevelKind level) =>
        RestoreGate.FindRefusal(Keyspace, key.Span) ?? ReadState(key, level);

    private ReadResult ReadState(ReadOnlyMemory<byte> key, ReadLevelKind level) => system.Find(address.Shard)?.Shard.Read<ReadResult>(
        async state => new ReadServed(
            await KeyValueReader.GetAsync(state, key), new(state.Applied.Value), TimeSpan.Zero, address.Datacenter, level)) ?? NotServed;
}
