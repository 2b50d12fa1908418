using System.Globalization;
using MultiDc.Grains;
using MultiDc.Linearizability;
using MultiDc.Ring;
using MultiDc.Simulation.Transactions;
using static MultiDc.Simulation.Splits.SplitWorld;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Splits;

/// <summary>Works by a copy of the ring, which may be old. Lists only grow. Items are put and deleted. All other keys expire.</summary>
internal sealed class SplitClient(SplitWorld world, int number)
{
    private readonly RunRandom random = world.Random.Branch((ulong)number);
    private readonly SimulatedRouter router = new(world, world.Replicas.Length + (number % ShardWorld.Places.Length));
    private readonly Dictionary<string, Revision> seen = [];
    private KeyspaceDescriptor known = world.Keyspace;
    private int lastNumber = number * 10_000;

    private string[] Lists { get; } = ListsOf(world.Stem);

    private string[] Items { get; } = Array.ConvertAll(["a1", "a2", "b1", "c1", "d1", "d2"], name => world.Stem + name);

    private TimeSpan Now => world.Events.Now;

    private long NowNanoseconds => Now.Ticks * TimeSpan.NanosecondsPerTick;

    private TimeSpan Timeout => world.Plan.AttemptTimeout;

    /// <summary>One list in each child. With a stem, the first and the last child have another one outside it.</summary>
    public static string[] ListsOf(string stem)
    {
        string[] lists = [.. "abcd".Select(letter => $"{stem}{letter}-list")];
        return stem.Length == 0 ? lists : [.. lists, "a-outside", "z-outside"];
    }

    public static long[] NumbersOf(ReadOnlyMemory<byte> value) => Array.ConvertAll(
        Text(value).Split(' ', StringSplitOptions.RemoveEmptyEntries), static text => long.Parse(text, CultureInfo.InvariantCulture));

    public async Task WorkAsync()
    {
        while (!world.Network.IsCalm)
        {
            await world.DelayAsync(random.Around(world.Plan.MeanThinkTime));
            known = random.OneIn(2) ? world.Keyspace : known;

            // The last client never writes, so a pause does not hold it up.
            await ((number == world.Plan.Clients ? random.Next(8) : random.Next(21)) switch
            {
                < 4 => GetAsync(
                    random.Pick(random.OneIn(2) ? Items : Lists), byAnyReplica: number == world.Plan.Clients || random.OneIn(3)),
                < 8 => GetInSessionAsync(random.Pick(Lists)),
                < 14 => ChangeAsync(random.Pick(Items)),
                < 20 => TransactAsync([.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => random.Pick(Lists))]),
                _ => PutForAWhileAsync(),
            });
        }
    }

    /// <summary>Holds leases with one key or two, which a split may part.</summary>
    public async Task HoldAsync()
    {
        while (!world.Network.IsCalm)
        {
            string[] keys = [.. random.PickOf("a", "d", "cc", "ab", "dc").Select(letter => $"{world.Stem}{letter}-held-{++lastNumber}")];
            var (first, ttl) = (Bytes(keys[0]), TimeSpan.FromMilliseconds(random.Next(1_000, 3_000)));
            await world.DelayAsync(ttl / 10);
            if (await WriteAsync(new GrantLeaseOperation(first, ttl)) is not Applied granted)
            {
                continue;
            }

            var (lease, bound) = (new LeaseId(granted.Revision.Value), new List<string>());
            foreach (var key in keys.Where(key => world.ShardOf(known, Bytes(key)) == world.ShardOf(known, first)))
            {
                bound.AddRange(await WriteAsync(new PutOperation(Bytes(key), NextValue()) { Lease = lease }) is Applied ? [key] : []);
            }

            for (var isHeld = true; isHeld && !world.Network.IsCalm && !random.OneIn(30); await world.DelayAsync(ttl / 4))
            {
                var sentAt = Now;
                var renewal = await WriteAsync(new KeepAliveOperation(first, [lease])) as AppliedKeepAlive;
                isHeld = renewal is not { Lost: [_] };
                (renewal is { Lost: [] } ? bound : []).ForEach(key => world.Ledger.Promise(key, sentAt, ttl));
                if (renewal?.Revision.Value > known.FirstIndex && lease.Value < known.FirstIndex)
                {
                    world.Counts.Hit(isHeld ? "LeaseRenewedInChild" : "LeaseLostInChild");
                }
            }
        }
    }

    /// <summary>After the faults: commits in all shards, and reads every key.</summary>
    public async Task FinishAsync()
    {
        while (!await TransactAsync(Lists))
        {
            await world.DelayAsync(Timeout);
        }

        foreach (var key in Lists.Concat(Items))
        {
            while (!await GetAsync(key, byAnyReplica: false))
            {
                await world.DelayAsync(Timeout);
            }
        }
    }

    private static OperationResult ResultOf(WriteResult outcome) =>
        outcome is Applied ? OperationResult.Ok : outcome is Unknown ? OperationResult.Unknown : OperationResult.Fail;

    private byte[] NextValue() => Bytes($"{++lastNumber} ");

    // Like the product's client, it sends a write that a parent has refused to the child.
    private async Task<WriteResult> WriteAsync(WriteOperation operation)
    {
        var sent = operation is BatchOperation batch && batch.Keys.DistinctBy(key => known.ShardOf(key.Span)).Count() > 1
            ? TransactionLimits.Address(known, batch) : operation;
        var outcome = await router.WriteAsync(world.ShardOf(known, sent.Key), sent, 2 * Timeout, static _ => { });
        if (outcome is not Rejected { Reason: RejectionReason.UnknownKeyspace })
        {
            return outcome;
        }

        world.Counts.Hit("WriteFollowedToChild");
        known = world.Keyspace;
        return await WriteAsync(operation);
    }

    private async Task ChangeAsync(string key)
    {
        var (start, value) = (NowNanoseconds, random.OneIn(3) ? null : NextValue());
        var outcome = await WriteAsync(value is null ? new DeleteOperation(Bytes(key))
            : new PutOperation(Bytes(key), value) { Guard = random.OneIn(3) ? new("guard", (ulong)start) : null });
        world.Operations.Add(new()
        {
            Client = number, Kind = value is null ? OperationKind.Delete : OperationKind.Put, Key = key,
            Value = value is null ? null : Text(value), Start = start, End = outcome is Unknown ? null : NowNanoseconds,
            Result = ResultOf(outcome),
        });
    }

    private async Task<bool> TransactAsync(string[] keys)
    {
        var start = NowNanoseconds;
        WriteOperation[] steps =
        [
            .. keys.Select(WriteOperation (key, at) =>
                at > 0 && random.OneIn(3) ? new GetOperation(Bytes(key)) : new AppendOperation(Bytes(key), NextValue())),
        ];
        var outcome = await WriteAsync(BatchOperation.Of([], steps));
        world.History.Add(new(number, start, NowNanoseconds, ResultOf(outcome), [.. steps.Select(ListStep (step, at) =>
            step is AppendOperation append ? new ListAppend(keys[at], NumbersOf(append.Value)[0])
                : new ListRead(keys[at], NumbersOf((outcome as AppliedBatch)?.Results[at].Entry?.Value ?? default)))]));
        return outcome is Applied;
    }

    private async Task PutForAWhileAsync()
    {
        var (key, sentAt) = ($"{random.Pick(Items)}-brief-{++lastNumber}", Now);
        var ttl = TimeSpan.FromMilliseconds(random.Next(1_000, 4_000));
        if (await WriteAsync(new PutOperation(Bytes(key), NextValue()) { Lease = KeyExpiry.OfLength(ttl) }) is Applied)
        {
            world.Ledger.Promise(key, sentAt, ttl);
        }
    }

    private async Task<bool> GetAsync(string key, bool byAnyReplica)
    {
        // Somebody may keep the first ring for ever.
        var (start, group) = (NowNanoseconds, byAnyReplica && random.OneIn(2) ? world.Locate(0).Group : known);
        var result = await (byAnyReplica ? AskAnyAsync(group, key, (to, left) => to.GetByFollowerAsync(Bytes(key), left))
            : router.ReadAsync(world.ShardOf(group, Bytes(key)), key, (to, left) => to.GetAsync(Bytes(key), left), Timeout));
        if (result is ReadServed list && Lists.Contains(key))
        {
            world.History.Add(
                new(number, start, NowNanoseconds, OperationResult.Ok, [new ListRead(key, NumbersOf(list.Entry?.Value ?? default))]));
        }
        else if (result is ReadServed item)
        {
            world.Operations.Add(new()
            {
                Client = number, Kind = OperationKind.Get, Key = key, Output = ValueOf(item.Entry), Start = start, End = NowNanoseconds,
                Result = OperationResult.Ok,
            });
        }

        return result is ReadServed;
    }

    private async Task GetInSessionAsync(string key)
    {
        var before = seen.GetValueOrDefault(key);
        if (await AskAnyAsync(known, key, (to, left) => to.GetAtLeastAsync(Bytes(key), new(before.Value), left)) is ReadServed served
            && (seen[key] = served.Entry?.ModifyRevision ?? default).Value < before.Value)
        {
            world.Violations.Report(nameof(FreshReads), $"a session has seen {key} at revision {before}, and then at {seen[key]}");
        }
    }

    private Task<ReadResult?> AskAnyAsync(KeyspaceDescriptor group, string key, Func<ShardProcess, TimeSpan, Task<ReadResult>> read) =>
        router.SendAsync(world.ShardOf(group, Bytes(key)), random.Next(ShardWorld.Places.Length), key, read, Now + (Timeout / 2));
}
