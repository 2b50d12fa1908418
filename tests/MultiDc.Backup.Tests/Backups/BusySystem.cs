using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.TestingHost.InMemory;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>
/// The client in memory, without keyspaces at first. The test can write between any two keys of a scan, and knows what each shard had at
/// each revision.
/// </summary>
internal sealed class BusySystem : FaultyClient, IMultiDcClient
{
    private readonly MemorySystem system;
    private readonly IMultiDcClient plain;
    private readonly List<(ShardId Shard, Revision Revision, string Key, string? Value)> puts = [];
    private readonly HashSet<(ShardId, LeaseId)> ending = [];

    public BusySystem(TimeProvider time)
        : this(new MemorySystem(time))
    {
    }

    private BusySystem(MemorySystem system)
        : this(system, new(system, null))
    {
    }

    private BusySystem(MemorySystem system, InMemoryMultiDc memory)
        : base(memory, new()) => (this.system, plain) = (system, memory.Client);

    /// <summary>Called after a scan has returned a key.</summary>
    public Action<string> BeforeKey { get; set; } = static _ => { };

    /// <summary>Called before a cut is searched.</summary>
    public Action BeforeCut { get; set; } = static () => { };

    /// <summary>For each cut that was asked for, the names of its keyspaces.</summary>
    public List<string> Cuts { get; } = [];

    /// <summary>Called before a shard tells the state of a lease.</summary>
    public Action BeforeLease { get; set; } = static () => { };

    /// <summary>Called after a keyspace was created.</summary>
    public Action<string> AfterCreation { get; set; } = static _ => { };

    /// <summary>Returned by reads and scans instead of an answer, once each.</summary>
    public Queue<RejectionReason> Failures { get; } = new();

    /// <summary>True if silos forget each change before a watch can return it.</summary>
    public bool ForgetsAtOnce { get; set; }

    /// <summary>True if a watch returns nothing after it has begun.</summary>
    public bool IsSilent { get; set; }

    /// <summary>What a client needs to list registers.</summary>
    public Routing.Links.IDatacenterLinks MemoryLinks => system;

    public int Protocol { get; set; } = SiloProtocol.Current;

    public ulong RingVersion { get; set; } = 5;

    public IReadOnlyList<DatacenterId> Datacenters { get => system.Datacenters; set => system.Datacenters = value; }

    /// <summary>Sets or deletes a key, whatever the keyspace's limits are.</summary>
    public void Put(string keyspace, string key, string? value, LeaseId lease = default)
    {
        lock (puts)
        {
            var operation = value is null ? Do.Delete(key) : (PutOperation)Do.Put(key, value) with { Lease = lease };
            var (shard, applied) = Write(keyspace, operation);
            puts.Add((shard, applied.Revision, key, value));
        }
    }

    /// <summary>Grants a lease. One without any time ends when it is asked for.</summary>
    public LeaseId Grant(string keyspace, string key, TimeSpan life)
    {
        var grant = new GrantLeaseOperation(Encoding.UTF8.GetBytes(key), life > TimeSpan.Zero ? life : TimeSpan.FromHours(1));
        var (shard, granted) = Write(keyspace, grant);
        if (life == TimeSpan.Zero)
        {
            ending.Add((shard, granted.LeaseOf()));
        }

        return granted.LeaseOf();
    }

    public void ForgetChanges() => system.ForgetChanges();

    /// <summary>What a keyspace has, even if it is closed for a restore.</summary>
    public SortedDictionary<string, string> StateOf(string keyspace) => new(
        ReadAllAsync(keyspace).GetAwaiter().GetResult().ToDictionary(static one => one.KeyText(), static one => one.ValueText()),
        StringComparer.Ordinal);

    /// <summary>What <see cref="Put"/> had written up to these revisions of the shards.</summary>
    public SortedDictionary<string, string> StateOf(WatchToken at)
    {
        lock (puts)
        {
            return new(
                puts.Where(put => put.Shard.Keyspace == at.Keyspace && put.Revision.Value <= at.RevisionOf(put.Shard.Number)!.Value.Value)
                    .GroupBy(static put => put.Key, static (_, ofKey) => ofKey.Last()).Where(static put => put.Value is not null)
                    .ToDictionary(static put => put.Key, static put => put.Value!),
                StringComparer.Ordinal);
        }
    }

    /// <summary>How long a key still lives. Null if it has no time to live.</summary>
    public async Task<TimeSpan?> RemainingOfAsync(string keyspace, string key) =>
        Assert.IsType<ReadServed>(await plain.GetAsync(keyspace, key)).Entry!.Lease is { IsNone: false } lease
            ? (await plain.GetLeaseAsync(keyspace, key, lease)).Lease!.Remaining
            : null;

    public new Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken = default) =>
        CreateKeyspaceAsync(new KeyspaceDescriptor(keyspace, shardCount, default), cancellationToken);

    public new async Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken = default)
    {
        var result = await plain.CreateKeyspaceAsync(keyspace, cancellationToken);
        AfterCreation(keyspace.Name);
        return result;
    }

    public Task<WriteResult> DropKeyspaceAsync(string keyspace) => plain.DropKeyspaceAsync(keyspace);

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change) => plain.AlterKeyspaceAsync(keyspace, change);

    public Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync() => plain.ListKeyspacesAsync();

    Task<RingSnapshot?> IMultiDcClient.GetRingAsync(CancellationToken cancellationToken) => Task.FromResult<RingSnapshot?>(
        new(new(RingVersion), [.. Datacenters.Select(datacenter => new RingMember("a", datacenter, 1) { Protocol = Protocol })], []));

    // The version that it reports is made up.
    Task<WriteResult> IMultiDcClient.AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken) =>
        AlterKeyspaceAsync(
            keyspace, change.SeenRing == RingVersion ? change with { SeenRing = system.Ring.Version.Value } : change, cancellationToken);

    Task<ReadResult> IMultiDcClient.GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        return TakeFailure() is { } failure
            ? Task.FromResult<ReadResult>(new ReadRejected(failure, "no leader"))
            : plain.GetAsync(keyspace, key, level, timeout, cancellationToken);
    }

    Task<KeyspaceCut> IMultiDcClient.FindCutAsync(IEnumerable<string> keyspaces, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        Cuts.Add(string.Join(' ', keyspaces));
        BeforeCut();
        return TakeFailure() is { } failure
            ? Task.FromResult(new KeyspaceCut([], default, new(failure, "no leader")))
            : plain.FindCutAsync(keyspaces, timeout, cancellationToken);
    }

    async Task<LeaseReply> IMultiDcClient.GetLeaseAsync(
        string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        BeforeLease();
        if (system.Ring.TryGetKeyspace(keyspace, out var found) && ending.Remove((found.ShardOf(key.Span), lease)))
        {
            Write(keyspace, new RevokeLeaseOperation(key, lease));
        }

        return await plain.GetLeaseAsync(keyspace, key, lease, timeout, cancellationToken);
    }

    IAsyncEnumerable<KeyValueEntry> IMultiDcClient.ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ((IMultiDcClient)this).ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);

    async IAsyncEnumerable<KeyValueEntry> IMultiDcClient.ScanPagedAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await Task.Yield();
        ThrowFailure();
        await foreach (var entry in plain.ScanPagedAsync(keyspace, keys, backwards, timeout, cancellationToken))
        {
            yield return entry;
            BeforeKey(entry.KeyText());
            ThrowFailure();
        }

        void ThrowFailure()
        {
            if (TakeFailure() is { } failure)
            {
                throw new MultiDcUnavailableException(failure, "no leader");
            }
        }
    }

    async IAsyncEnumerable<WatchBatch> IMultiDcClient.WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var batch in plain.WatchAsync(keyspace, filter, start, timeout, cancellationToken))
        {
            yield return batch;
            await Task.Delay(IsSilent ? Timeout.Infinite : 0, cancellationToken);
            if (ForgetsAtOnce)
            {
                throw new WatchCompactedException(batch.Shard, batch.Revision, batch.Revision);
            }
        }
    }

    private async Task<KeyValueEntry[]> ReadAllAsync(string keyspace)
    {
        RestorePass.Show(keyspace, RestorePass.Look);
        return await plain.ScanAsync(keyspace, "").ToArrayAsync().ConfigureAwait(false);
    }

    private RejectionReason? TakeFailure()
    {
        lock (Failures)
        {
            return Failures.TryDequeue(out var failure) ? failure : null;
        }
    }

    private (ShardId Shard, Applied Applied) Write(string keyspace, WriteOperation operation)
    {
        Assert.True(system.Ring.TryGetKeyspace(keyspace, out var found));
        var id = found.ShardOf(operation.Key.Span);
        return (id, Assert.IsAssignableFrom<Applied>(system.Find(id)!.Value.Shard.Write(operation)));
    }
}
