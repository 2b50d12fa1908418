using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;
using static MultiDc.Simulation.Transactions.TransactionRunPlan;

namespace MultiDc.Simulation.Transactions;

/// <summary>A client's gets and writes, each checked against the ledger, and its read session. The product's attempts run on it.</summary>
internal sealed class ClientAccess(TransactionWorld world, SimulatedRouter router) : IShardAccess
{
    private const int DiesOneIn = 30;

    // The session's revision of each shard, and the position of the latest value of each key that it has seen.
    private readonly ulong[] revisions = new ulong[Shards];
    private readonly Dictionary<KeyRecord, int> seen = [];

    public TimeSpan DefaultTimeout => 2 * world.Plan.AttemptTimeout;

    public TimeProvider Time => world.Clock;

    public ValueTask<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindAsync(
        string keyspace, TimeSpan timeout, CancellationToken cancellationToken) => new((world.Keyspace, null));

    // The keyspace is never dropped.
    public Task<KeyspaceDescriptor?> FindSuccessorAsync(KeyspaceDescriptor gone, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult<KeyspaceDescriptor?>(null);

    public Task<Rejected?> ConfirmAsync(KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult<Rejected?>(null);

    public async Task<ReadResult[]> ReadAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        var key = world.Ledger[keys[0]];
        var latest = key.Latest;
        Task<ReadResult> ReadAtAsync(ShardProcess to, TimeSpan left) => to.GetAsync(key.Bytes, left, mayBeStale);

        // Other clients still believe in other leaders.
        var result = (mayBeStale ? await AskAnyAsync(key, ReadAtAsync) as ReadServed : null)
            ?? await router.ReadAsync(key.Shard, key.Name, ReadAtAsync, timeout);
        return
        [
            Check(key, mayBeStale && result is ReadServed { Staleness: null } ? 0 : latest, result, "a get")
                ?? (ReadResult)new ReadRejected(RejectionReason.Unavailable, "not read in time"),
        ];
    }

    // The other simulation proves the history of changes. So the ledger answers for it.
    public Task<bool> ProveUnwrittenAsync(
        KeyspaceDescriptor keyspace, KeyRead read, Revision upTo, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult(!world.Ledger[read.Key].Entries.Exists(one => one.Since > read.Revision.Value && one.Since <= upTo.Value));

    public Task<WriteResult> WriteAsync(
        KeyspaceDescriptor keyspace, BatchOperation batch, TimeSpan timeout, CancellationToken cancellationToken) =>
        WriteAsync(batch, timeout);

    public async Task<WriteResult> WriteAsync(WriteOperation operation, TimeSpan timeout)
    {
        if (operation is BatchOperation batch && batch.Keys.DistinctBy(key => world.Ledger[key].Shard).Count() > 1)
        {
            // Some clients let the first key of a guarded batch decide.
            operation = batch.Guard is not null && world.Random.OneIn(2)
                ? batch with { SpansShards = true }
                : TransactionLimits.Address(world.Keyspace, batch);
        }

        var (shard, write) = (world.Ledger[operation.Key].Shard, new ClientWrite(operation, world.Events.Now));
        var dies = !world.Network.IsCalm && world.Random.OneIn(DiesOneIn);
        var result = write.Told = await router.WriteAsync(
            shard, operation, timeout, command => world.Ledger.Shards[shard].Expect(command, write), dies);
        world.Ledger.CheckOutcome(write);
        world.Counts.HitIf(result is Unknown, dies ? TransactionEvent.ClientDied : TransactionEvent.OutcomeUnknown);
        world.Counts.HitIf(result is AppliedBatch { Succeeded: false }, TransactionEvent.ConditionFailed);
        world.Counts.HitIf(result is Rejected { Reason: RejectionReason.LimitReached }, TransactionEvent.RefusedForLackOfRoom);
        if (result is Rejected { Reason: RejectionReason.FencingTokenStale })
        {
            world.Ledger.Guards.Refused(write);
        }

        if (ClientWrite.IsSuccess(result))
        {
            Note(shard, ((Applied)result).Revision);
            (result as AppliedBatch)?.OtherShards?.ToList().ForEach(other => Note(other.Key, other.Value));
            write.Written.ToList().ForEach(written => See(written.Key, written.Value));
        }

        return result;
    }

    /// <summary>Reads at the leader. Null if that is not served.</summary>
    public async Task<ReadServed?> GetAsync(KeyRecord key, TimeSpan timeout) =>
        Check(key, key.Latest, await router.ReadAsync(key.Shard, key.Name, (to, left) => to.GetAsync(key.Bytes, left), timeout), "a get");

    public async Task<ReadServed?> GetByFollowerAsync(KeyRecord key)
    {
        var atLeast = key.Latest;
        var served = Check(key, atLeast, await AskAnyAsync(key, (to, left) => to.GetByFollowerAsync(key.Bytes, left)), "a follower's get");
        world.Counts.HitIf(served is not null, TransactionEvent.FollowerRead);
        return served;
    }

    public async Task GetInSessionAsync(KeyRecord key)
    {
        // What the session learns while the read is under way does not bind it.
        var (atLeast, seenBefore) = (new LogIndex(revisions[key.Shard]), seen.GetValueOrDefault(key));
        var result = await AskAnyAsync(key, (to, left) => to.GetAtLeastAsync(key.Bytes, atLeast, left));
        world.Counts.HitIf(Check(key, seenBefore, result, "a session's get") is not null, TransactionEvent.SessionRead);
    }

    // The age counts from the moment of the answer, so the check runs at the replica.
    public Task GetBoundedAsync(KeyRecord key, TimeSpan maxStaleness) => AskAnyAsync(key, async (to, left) =>
    {
        var result = await to.GetBoundedAsync(key.Bytes, maxStaleness, left);
        if (result is ReadServed { Staleness: { } age } served)
        {
            var freshAt = world.Events.Now - world.Plan.AtMost(age) - TimeSpan.FromMicroseconds(1);
            var atLeast = Math.Max(0, key.Values.FindLastIndex(value => value.Since < freshAt));
            world.Ledger.CheckRead(key, atLeast, served.Entry, "a bounded get");
            world.Counts.Hit(TransactionEvent.BoundedRead);
        }

        return result;
    });

    private Task<ReadResult?> AskAnyAsync(KeyRecord key, Func<ShardProcess, TimeSpan, Task<ReadResult>> read) =>
        router.SendAsync(key.Shard, world.Random.Next(Datacenters), key.Name, read, world.Events.Now + DefaultTimeout);

    private ReadServed? Check(KeyRecord key, int atLeast, ReadResult? result, string how)
    {
        if (result is not ReadServed served)
        {
            return null;
        }

        See(key, world.Ledger.CheckRead(key, atLeast, served.Entry, how));
        if (key.EntryAt(served.Revision)?.ModifyRevision != served.Entry?.ModifyRevision)
        {
            world.Violations.Report(nameof(FreshReads), $"{how} of {key} tells a revision at which it was otherwise: {served}");
        }

        Note(key.Shard, served.Revision);
        return served;
    }

    private void See(KeyRecord key, int position) => seen[key] = Math.Max(seen.GetValueOrDefault(key), position);

    private void Note(int shard, Revision revision) => revisions[shard] = Math.Max(revisions[shard], revision.Value);
}
