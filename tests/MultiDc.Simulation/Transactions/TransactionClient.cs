using System.Globalization;
using System.Text;
using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Linearizability;
using static MultiDc.Simulation.Transactions.TransactionRunPlan;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Transactions;

/// <summary>
/// Does one thing after the other. Lists only grow, and go into the history for the checker. Items are put and deleted, and expire.
/// A client has no scheduler: it goes on in the event that brings its answer.
/// </summary>
internal sealed class TransactionClient
{
    private const int NumbersOfClient = 10_000;

    private readonly TransactionWorld world;
    private readonly int number;
    private readonly RunRandom random;
    private readonly ClientAccess access;
    private readonly Scanner scanner;
    private readonly KeyRecord[] lists;
    private readonly KeyRecord[] items;
    private (KeyRecord Key, LeaseId Id)? lease;
    private int lastNumber;

    public TransactionClient(TransactionWorld world, int number)
    {
        (this.world, this.number, random) = (world, number, world.Random.Branch((ulong)number));
        var router = new SimulatedRouter(world, (Shards * Datacenters) + (number % Datacenters));
        (access, scanner, lastNumber) = (new(world, router), new(world, router), number * NumbersOfClient);
        lists = Array.FindAll(world.Ledger.Keys, static key => key.IsList);
        items = Array.FindAll(world.Ledger.Keys, key => !key.IsList && key != world.Ledger.Lock);
    }

    private TimeSpan Now => world.Events.Now;

    private TimeSpan Timeout => access.DefaultTimeout;

    public async Task WorkAsync()
    {
        while (Now < Length)
        {
            var rests = world.Plan.HasRest && Now > 0.45 * Length && Now < 0.7 * Length;
            await world.DelayAsync(rests ? (0.7 * Length) - Now : random.Around(world.Plan.MeanThinkTime));
            await (random.Next(46) switch
            {
                < 10 => TransactAsync(Some(lists, 1, 3), [.. Some(lists, 0, 3).Select(Append)]),
                < 14 => WriteAsync(BatchOperation.Of([], [Append(random.Pick(lists)), .. Some(lists, 1, 3).Select(AppendOrGet)]), Timeout),
                < 15 => WriteAsync(
                    BatchOperation.Of([], [.. Enumerable.Range(0, 8).Select(_ => AppendOrGet(random.Pick(lists)))]), Timeout),
                < 20 => TransactAsync(Some(items, 1, 3), [.. Some(items, 0, 2).Select(Change)]),
                < 22 => WriteAsync(Append(random.Pick(lists)), Timeout),
                < 24 => access.WriteAsync(Change(random.Pick(items)), Timeout),
                < 27 => GetAsync(KeyToRead(), key => access.GetAsync(key, Timeout)),
                < 29 => GetAsync(KeyToRead(), access.GetByFollowerAsync),
                < 31 => access.GetBoundedAsync(KeyToRead(), random.BetweenMilliseconds(20, 300)),
                < 33 => access.GetInSessionAsync(KeyToRead()),
                < 35 => scanner.ScanAsync(KeyToRead().Shard, Timeout),
                < 39 => UseLeaseAsync(),
                < 42 => UseLockAsync(),
                < 45 => ReadAgainAndAgainAsync(random.Pick(lists)),
                _ => scanner.CutAsync(pauses: random.OneIn(3), Timeout),
            });
        }
    }

    /// <summary>After the faults: commits in all shards, and reads every key.</summary>
    public async Task FinishAsync()
    {
        for (var tries = 1; !ClientWrite.IsSuccess(await WriteAsync(BatchOperation.Of([], lists.Select(Append)), Length)); tries++)
        {
            Require(tries < 3, "a transaction is not committed");
        }

        foreach (var key in world.Ledger.Keys)
        {
            Require(await GetAsync(key, key => access.GetAsync(key, Length)), $"{key} is not read");
        }

        void Require(bool holds, string otherwise)
        {
            if (!holds)
            {
                world.Violations.Report("Progress", $"after the faults, {otherwise}");
            }
        }
    }

    private static ListRead ReadOf(ReadOnlyMemory<byte> key, KeyValueEntry? entry) => new(Text(key), NumbersOf(entry?.Value ?? default));

    private static ListAppend AppendOf(AppendOperation append) => new(Text(append.Key), NumbersOf(append.Value)[0]);

    private static long[] NumbersOf(ReadOnlyMemory<byte> value) => Array.ConvertAll(
        Text(value).Split(' ', StringSplitOptions.RemoveEmptyEntries), static text => long.Parse(text, CultureInfo.InvariantCulture));

    // A leader is outdated only for a moment, before it steps down or after its election.
    private async Task ReadAgainAndAgainAsync(KeyRecord key)
    {
        for (var left = 6; left > 0 && Now < Length; left--)
        {
            await TransactAsync([key], []);
        }
    }

    // One attempt of the product's client. Without writes it validates the reads.
    private async Task TransactAsync(KeyRecord[] keys, WriteOperation[] writes)
    {
        var (begunAt, guard) = (Now, writes is [AppendOperation, ..] && random.OneIn(4) ? SomeGuard() : null);
        var attempt = new Attempt(access, world.Keyspace, new(world.Clock, 2 * Timeout), CancellationToken.None)
        {
            Guard = guard,
            MayReadStale = !random.OneIn(4),
        };
        if (random.OneIn(6))
        {
            await attempt.HoldAsync([.. keys.Select(key => new KeyRead(key.Bytes, world.Keyspace.ShardAt(key.Shard), null, default))]);
        }

        var (reads, problem) = await attempt.ReadAsync([.. keys.Select(static key => key.Bytes)]);
        if (problem is not null)
        {
            return;
        }

        var outcome = await (writes.Length > 0 ? attempt.CommitAsync(reads, writes) : attempt.ValidateAsync(reads));
        world.Counts.HitIf(writes.Length == 0 && outcome is Applied, TransactionEvent.ReadsValidated);
        if (keys[0].IsList)
        {
            var appends = writes.Cast<AppendOperation>().Select(AppendOf);
            Record(begunAt, outcome, [.. reads.Select(static read => ReadOf(read.Key, read.Entry)), .. appends]);
        }
    }

    private async Task<WriteResult> WriteAsync(WriteOperation operation, TimeSpan timeout)
    {
        var write = new ClientWrite(operation, Now);
        var outcome = await access.WriteAsync(operation, timeout);
        var results = (outcome as AppliedBatch)?.Results ?? [];
        Record(write.BegunAt, outcome, [.. write.Steps.Select(ListStep (step, at) =>
            step is AppendOperation append ? AppendOf(append) : ReadOf(step.Key, results.ElementAtOrDefault(at)?.Entry))]);
        return outcome;
    }

    private async Task<bool> GetAsync(KeyRecord key, Func<KeyRecord, Task<ReadServed?>> get)
    {
        var begunAt = Now;
        var served = await get(key);
        if (served is not null && key.IsList)
        {
            Record(begunAt, new Applied(served.Revision), [ReadOf(key.Bytes, served.Entry)]);
        }

        return served is not null;
    }

    // Takes a lease and binds a key to it. It revokes the lease during a transaction, renews it later, or leaves it to expire.
    private async Task UseLeaseAsync()
    {
        if (lease is var (bound, id) && random.OneIn(3))
        {
            await access.WriteAsync(new KeepAliveOperation(bound.Bytes, [id]), Timeout);
            return;
        }

        var (key, ttl) = (random.Pick(items), NextTimeToLive());
        if (await access.WriteAsync(new GrantLeaseOperation(key.Bytes, ttl), Timeout) is Applied granted)
        {
            if (Now + ttl < Length)
            {
                world.Events.After(ttl - random.Around(2 * world.Plan.Between.Delay), () => _ = world.WatchAsync(() => RelyOnAsync(key)));
            }

            lease = (key, new(granted.Revision.Value));
            var put = new PutOperation(key.Bytes, NextValue()) { Lease = lease.Value.Id };
            await (random.OneIn(2) ? access.WriteAsync(put, Timeout) : TransactAsync(Some(items, 1, 2), [put]));
            if (random.OneIn(3))
            {
                var rival = RelyOnAsync(key);
                await world.DelayAsync(random.Around(3 * world.Plan.Between.Delay));
                await access.WriteAsync(new RevokeLeaseOperation(key.Bytes, put.Lease), Timeout);
                await rival;
            }
        }
    }

    // Acquires the lock while its holder writes.
    private async Task UseLockAsync()
    {
        var holder = WriteAsync(BatchOperation.Of([], Some(lists, 2, 3).Select(Append)) with { Guard = SomeGuard() }, Timeout);
        await world.DelayAsync(random.Around(3 * world.Plan.Between.Delay));
        var key = world.Ledger.Lock.Bytes;
        await access.WriteAsync(
            BatchOperation.Of([], [new PutOperation(key, NextValue()), new FenceOperation(key, GuardLedger.LockName)]), Timeout);
        await holder;
    }

    private Guard SomeGuard()
    {
        var tokens = world.Ledger.Guards.Tokens;
        return new(GuardLedger.LockName, random.OneIn(3) ? tokens[random.Next(tokens.Count)] : tokens[^1]);
    }

    // Holds a key with an intent, just when its lease may end.
    private Task<WriteResult> RelyOnAsync(KeyRecord key) => access.WriteAsync(
        BatchOperation.Of([Compare.Exists(key.Bytes)], [Change(random.Pick(Array.FindAll(items, other => other.Shard != key.Shard)))]),
        Timeout);

    private void Record(TimeSpan begunAt, WriteResult? outcome, ListStep[] steps) => world.History.Add(new(
        number, begunAt.Ticks * TimeSpan.NanosecondsPerTick, Now.Ticks * TimeSpan.NanosecondsPerTick,
        outcome is Unknown ? OperationResult.Unknown : ClientWrite.IsSuccess(outcome) ? OperationResult.Ok : OperationResult.Fail, steps));

    // A read is most likely to be wrong between a commit and its finish.
    private KeyRecord KeyToRead() => random.Pick(
        Array.FindAll(world.Ledger.Keys, static key => key.IsUnfinished) is [_, ..] held && !random.OneIn(4) ? held : world.Ledger.Keys);

    private KeyRecord[] Some(KeyRecord[] among, int least, int most) =>
        [.. Enumerable.Range(0, random.Next(least, most + 1)).Select(_ => random.Pick(among)).Distinct()];

    private WriteOperation Append(KeyRecord key) => new AppendOperation(key.Bytes, NextValue());

    private WriteOperation AppendOrGet(KeyRecord key) => random.OneIn(3) ? new GetOperation(key.Bytes) : Append(key);

    private WriteOperation Change(KeyRecord key) => random.OneIn(3)
        ? new DeleteOperation(key.Bytes)
        : new PutOperation(key.Bytes, NextValue()) { Lease = random.OneIn(2) ? KeyExpiry.OfLength(NextTimeToLive(), false) : default };

    private TimeSpan NextTimeToLive() => TimeSpan.FromMilliseconds(random.Next(1_000, 2_000));

    private byte[] NextValue() => Encoding.ASCII.GetBytes($"{++lastNumber} ");
}
