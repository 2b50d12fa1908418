using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Control;
using MultiDc.Server.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.Server.Tests.Replication.Writes;
using static MultiDc.Server.Tests.Transactions.HeldCluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>Batches over several shards in silos, and all that runs beside them.</summary>
[Trait("Tier", "cluster")]
public sealed partial class TransactionClusterTests(HeldCluster shared, ITestOutputHelper output)
    : IClassFixture<HeldCluster>, IDisposable
{
    private static readonly TimeSpan Briefly = TimeSpan.FromMilliseconds(600);

    private MultiDcTestCluster Cluster => shared.Cluster;

    private IMultiDcClient Client => Cluster.Client;

    public void Dispose() => shared.LosesFinishes = false;

    [Fact]
    public async Task A_batch_runs_in_all_its_shards_or_in_none()
    {
        var result = await CommitAsync(
            Do.Add("z/1", 5), Do.Append("a/1", "text"), Do.Get("z/1"), Do.Put("m/1", "2", TimeSpan.FromHours(1)));
        Assert.Equal([5, 4, null, null], result.Results.Select(static step => step.Number));
        Assert.Equal(("5", default), (result.Results[2].Entry!.ValueText(), result.Results[2].Entry!.ModifyRevision));
        foreach (var key in (string[])["a/1", "m/1", "z/1"])
        {
            var failed = await Client.BatchAsync(Bank, [When.Absent(key)], [Do.Delete("a/1"), Do.Delete("z/1")], timeout: Patience);
            Assert.Equal((false, 0), (Assert.IsType<AppliedBatch>(failed).Succeeded, ((AppliedBatch)failed).Results.Length));
        }

        await CommitAsync(Do.Put("z/text", "x"), Do.Delete("a/none"));
        await RefusedAsync(RejectionReason.NotAnInteger, "integer", Do.Delete("a/1"), Do.Delete("m/1"), Do.Add("z/text", 1));
        await RefusedAsync(RejectionReason.NotAnInteger, "integer", Do.Add("a/1", 1), Do.Delete("z/1"));
        Assert.Equal(("text", "2", "5"), (await ValueAsync("a/1"), await ValueAsync("m/1"), await ValueAsync("z/1")));
        Assert.False(Assert.IsType<ReadServed>(await Client.GetAsync(Bank, "m/1", Patience)).Entry!.Lease.IsNone);

        var guarded = BatchOperation.Of(null, [Do.Put("z/1", "6"), Do.Put("a/1", "new")]);
        Assert.IsType<AppliedBatch>(await Client.WriteAsync(Bank, guarded with { Guard = new("lock", 2) }, Patience));
        var late =
            await Client.WriteAsync(Bank, guarded with { Then = [Do.Delete("z/1"), Do.Delete("a/1")], Guard = new("lock", 1) }, Patience);
        Assert.Equal(RejectionReason.FencingTokenStale, Assert.IsType<Rejected>(late).Reason);
        Assert.Equal(("new", "6"), (await ValueAsync("a/1"), await ValueAsync("z/1")));
    }

    [Fact]
    public async Task A_guarded_batch_may_have_all_its_conditions_in_the_shard_of_the_lock()
    {
        var conditions = Enumerable.Range(0, BatchOperation.MaxCompares).Select(static n => When.Absent(LockKeys.OfLock($"other {n}")));
        var batch = BatchOperation.Of(conditions, [Do.Put("a/full", "v")]) with { Key = "a/full"u8.ToArray(), Guard = new("full", 1) };
        Assert.True(Assert.IsType<AppliedBatch>(await Client.WriteAsync(Bank, batch, Patience)).Succeeded);
    }

    [Fact]
    public async Task Nobody_sees_the_old_value_of_a_committed_batch_but_a_local_read()
    {
        await CommitAsync(Do.Put("a/2", "old"), Do.Put("z/2/a", "free"), Do.Put("z/2/c", "old"), Do.Put("z/2/d", "free"));
        Assert.Equal("old", await ValueAsync("z/2/c"));
        await using var watch = Client.WatchAsync(Bank, WatchFilter.Prefix(Bytes("z/2/"))).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        shared.LosesFinishes = true;
        var session = new ReadSession();
        var batch = await Client.InSession(session).BatchAsync(
            Bank, null, [Do.Put("a/2", "new"), Do.Put("z/2/b", "new"), Do.Put("z/2/c", "new")], timeout: Patience);
        Assert.IsType<AppliedBatch>(batch);
        Assert.Equal("new", await ValueAsync("a/2"));
        Assert.Equal(2, session.Token.Seen.Count);

        ReadLevel[] levels =
            [ReadLevel.Linearizable, ReadLevel.LinearizableFollower, ReadLevel.Session(session), ReadLevel.BoundedStaleness(Briefly / 10)];

        // A bounded read may return the old value until the commit is older than its bound. A longer wait does no harm.
        await Task.Delay(Briefly / 5);
        Assert.All(
            await Task.WhenAll(
                from client in Cluster.Clients.Values from level in levels select client.GetAsync(Bank, "z/2/c", level, Briefly)),
            static read => Assert.IsType<ReadRejected>(read));
        Assert.NotNull((await Client.GetManyAsync(Bank, ["z/2/a", "z/2/b"], Briefly)).Rejection);
        Assert.NotNull((await Client.ScanPageAsync(Bank, Bytes("z/2/"), 10, timeout: Briefly)).Rejection);
        Assert.IsNotType<AppliedNumber>(await Client.AppendAsync(Bank, "z/2/b", "", timeout: Briefly));
        Assert.NotEqual("new", (await Client.GetAsync(Bank, "z/2/c", ReadLevel.Local, Patience) as ReadServed)!.Entry?.ValueText());

        // These share calls, and are more than a client admits. Those that wait delay no other.
        var waiting = Enumerable.Range(0, 300).Select(_ => ValueAsync("z/2/c")).ToArray();
        var writing = Enumerable.Range(0, 5).Select(_ => Client.AppendAsync(Bank, "z/2/b", "", timeout: Patience)).ToArray();
        Assert.All(await Task.WhenAll(waiting.Take(20).Select(_ => ValueAsync("z/2/a"))), static value => Assert.Equal("free", value));
        var scans =
            Array.ConvertAll([false, true], backwards => Client.ScanRangeAsync(Bank, KeyInterval.OfPrefix("z/2/"), backwards, Patience)
            .Select(static entry => entry.ValueText()).ToArrayAsync().AsTask());
        Assert.DoesNotContain(waiting, static read => read.IsCompleted);

        shared.LosesFinishes = false;
        Assert.All(await Task.WhenAll(waiting), static value => Assert.Equal("new", value));
        Assert.All(await Task.WhenAll(writing), static result => Assert.Equal(3, Assert.IsType<AppliedNumber>(result).Number));
        Assert.All(await Task.WhenAll(scans), static values => Assert.Equal(["free", "new", "new", "free"], values));
        while (watch.Current.IsProgress || watch.Current.Events.Count == 0)
        {
            Assert.True(await watch.MoveNextAsync());
        }

        Assert.Equal(["z/2/b", "z/2/c"], watch.Current.Events.Select(static change => Text(change.Key)));
    }

    [Fact]
    public async Task No_new_intent_enters_the_range_of_a_scan_that_waits()
    {
        shared.LosesFinishes = true;
        await CommitAsync(Do.Put("a/7", "1"), Do.Put("z/7/a", "first"));
        var scan = Client.ScanPageAsync(Bank, Bytes("z/7/"), 10, timeout: Patience);

        // A batch that comes before the scan holds its key, so each one takes a new key.
        var tries = 0;
        Task longScan = Task.CompletedTask;
        await Cluster.WaitAsync(
            "a batch gives way",
            async () =>
            {
                // The client's scan claims nothing between its attempts. Batches that slip in then leave finishes, which fill the router.
                if (longScan.IsCompleted)
                {
                    var leader = Cluster.ReplicaAsSilo((await Cluster.LeaderOfAsync(shared.Keyspace.ShardAt(2))).Replica);
                    longScan = leader.ScanAsync(new(Bytes("z/7/"), null, 10, TimeSpan.FromSeconds(20)));
                }

                return await Client.BatchAsync(Bank, null, [Do.Put("a/7", "2"), Do.Put($"z/7/b{tries++}", "1")], timeout: Briefly);
            },
            static result => result is Rejected no && no.Detail.Contains("held its keys", StringComparison.Ordinal),
            static result => $"{result}");

        shared.LosesFinishes = false;
        Assert.Equal("first", (await scan).Entries[0].ValueText());
    }

    [Fact]
    public async Task An_intent_survives_a_move_new_leaders_and_a_drop_that_is_undone()
    {
        var large = new string('v', KeyLimits.MaxValueBytes - 100);
        shared.LosesFinishes = true;
        await CommitAsync(Do.Put("a/3", "1"), Do.Put("z/3/a", large), Do.Put("z/3/b", large));

        var seat = new ReplicaAddress(shared.Keyspace.ShardAt(2), new("dc2"));
        var from = (await Cluster.WaitUntilAllRunAsync()).Single(status => status.Replica == seat.ToString()).Silo;
        var to = Cluster.Silos.Single(silo => silo.Datacenter == seat.Datacenter && silo.Name != from);
        await Cluster.WaitAsync(
            "the move begins", () => to.Services.GetRequiredService<ReplicaMover>().MoveAsync(seat, to.Name),
            static reply => reply.Failure is null, static reply => $"{reply}");
        var preferred = await Cluster.SettledAsync(() => Client.AlterKeyspaceAsync(Bank, new() { PreferredLeaders = [seat.Datacenter] }));
        Assert.IsType<Applied>(preferred);
        await Cluster.WaitForReplicasAsync(
            "the moved replica leads", all => all.Any(s => s.Replica == seat.ToString() && s.Silo == to.Name && s.Role == "Leader"));

        var operators = Cluster.Grains.GetGrain<IOperatorGrain>("dc1");
        Assert.IsType<Applied>(await Cluster.SettledAsync(() => operators.DropKeyspaceAsync(Bank, null)));
        await Cluster.WaitAsync(
            "the keyspace is gone", () => Client.GetAsync(Bank, "a/3"), static read => read is ReadRejected, static read => $"{read}");
        shared.LosesFinishes = false;
        await Cluster.WaitAsync(
            "it is restored", () => operators.RestoreKeyspaceAsync(Bank, null), static reply => reply.Failure is null,
            static reply => $"{reply}");
        await Cluster.WaitUntilKnownAsync(Bank);
        await Cluster.WaitUntilAllRunAsync();
        Assert.Equal(("1", large, large), (await ValueAsync("a/3"), await ValueAsync("z/3/a"), await ValueAsync("z/3/b")));
    }

    [Fact]
    public async Task Only_silos_may_prepare_and_an_intent_without_a_decision_ends_by_itself()
    {
        var prepare = new PrepareOperation(new(0, 1, ulong.MaxValue), BatchOperation.Of(null, [Do.Put("z/4", "never")]));
        await Cluster.WhileLedAsync(shared.Keyspace.ShardAt(2), async leader =>
        {
            var request = new WriteRequest(new(1), new(1), prepare, Patience);
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => Cluster.Replica(leader).WriteAsync(request));
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => Cluster.Replica(leader).WriteManyAsync(
                new([request with { Operation = Do.Delete("z/4") },
                    request with { Operation = new FinishOperation(prepare.Attempt, true) }])));
        });

        var router = Cluster.Silos[0].Services.GetRequiredService<SystemShards>().Router;
        Assert.IsType<AppliedBatch>(await router.WriteAsync(shared.Keyspace.ShardAt(2), shared.Keyspace.FullPlaces, prepare, Patience));
        Assert.Null(await ValueAsync("z/4"));
    }

    [Fact]
    public async Task Past_a_limit_a_batch_is_refused_with_the_number()
    {
        var wide = shared.Keyspace with { Partitioning = default, SplitPoints = default, ShardCount = 64 };
        var everywhere = BatchOperation.Of(null, Enumerable.Range(0, 100).Select(static number => Do.Delete($"{number}")));
        Assert.Contains("at most 16", TransactionLimits.DescribeProblem(wide, TransactionLimits.Address(wide, everywhere)));

        var (part, large) = (new string('v', 40_000), new string('v', KeyLimits.MaxValueBytes));
        await RefusedAsync(RejectionReason.InvalidArgument, "128", [Do.Delete("a/5"), .. Enumerable.Repeat(Do.Delete("z/5"), 128)]);
        await RefusedAsync(RejectionReason.InvalidArgument, "2097152", Do.Put("a/5", large), Do.Put("z/5", large));
        await CommitAsync(Do.Put("a/5", part), Do.Put("m/5", part), Do.Put("z/5", part));
        await RefusedAsync(RejectionReason.OutOfRange, "65536", Do.Get("a/5"), Do.Get("z/5"), Do.Delete("m/5"));
        await RefusedAsync(RejectionReason.OutOfRange, "65536", Do.Delete("a/5"), Do.Get("m/5"), Do.Get("z/5"));
        var otherwise = await Client.BatchAsync(Bank, [When.Exists("a/5")], [Do.Delete("z/5")], [Do.Get("a/5")]);
        Assert.Contains("else", Assert.IsType<Rejected>(otherwise).Detail);
        Assert.Equal((part, part), (await ValueAsync("a/5"), await ValueAsync("m/5")));
    }

    [Fact]
    public async Task A_full_shard_refuses_only_the_batches_that_add_to_it()
    {
        await CommitAsync(Do.Put("a/6", "1"), Do.Put("z/6", new string('v', 500_000)), Do.Put("z/6/more", "1"));
        Assert.IsType<Applied>(await Cluster.SettledAsync(() => Client.AlterKeyspaceAsync(Bank, new() { MaxShardBytes = 400_000 })));
        await Cluster.WaitAsync(
            "the limit holds", () => Client.BatchAsync(Bank, null, [Do.Put("a/6", "1"), Do.Put("z/6/more", "1")]),
            static result => result is Rejected { Reason: RejectionReason.QuotaExceeded }, static result => $"{result}");
        var moved = BatchOperation.Of(null, [Do.Delete("z/6"), Do.Put("a/6", "2")]) with { Guard = new("mover", 1) };
        Assert.IsType<AppliedBatch>(await Client.WriteAsync(Bank, moved, Patience));
        Assert.IsType<Applied>(await Cluster.SettledAsync(() => Client.AlterKeyspaceAsync(Bank, new() { MaxShardBytes = 0 })));
        await Cluster.WaitAsync(
            "all silos know it",
            () => Task.FromResult(Cluster.Silos.All(
                silo => silo.Services.GetRequiredService<RingView>().MaxShardBytesOf(shared.Keyspace.Group) is null)),
            static all => all, static _ => "not all do");
    }

    [Fact]
    public async Task Sixteen_clients_on_two_accounts_all_make_progress_and_plain_writes_do_too()
    {
        const int Each = 5;
        var (attempts, clients) = (new ConcurrentBag<int>(), Cluster.Clients.Values.ToArray());
        var transfers = Task.WhenAll(Enumerable.Range(0, 16).Select(async number =>
        {
            for (var i = 0; i < Each; i++)
            {
                var result = await clients[number % clients.Length].TransactAsync(Bank, async tx =>
                {
                    await tx.LoadAsync("a/hot", "z/hot");
                    tx.Put("a/hot", $"{await tx.GetNumberAsync("a/hot") - 1}");
                    tx.Put("z/hot", $"{await tx.GetNumberAsync("z/hot") + 1}");
                    return true;
                }, Patience);
                result.EnsureApplied();
                attempts.Add(result.Attempts);
            }
        }));
        for (var i = 0; i < Each; i++)
        {
            Assert.IsType<AppliedNumber>(await Client.AddAsync(Bank, "z/hot", 1000, timeout: Patience));
        }

        await transfers;
        Assert.Equal(($"{-16 * Each}", $"{1016 * Each}"), (await ValueAsync("a/hot"), await ValueAsync("z/hot")));
        output.WriteLine($"attempts of a transfer: {attempts.Average():0.0} on average, at most {attempts.Max()}");
    }

    [Theory]
    [InlineData("a/other")]
    [InlineData("z/other")]
    public async Task A_writer_and_a_scan_of_the_newest_get_through_transactions_that_never_pause(string other)
    {
        using var done = new CancellationTokenSource();
        var (price, orders, count) = ($"m/price/{other}", $"m/orders/{other}/", 0);
        await CommitAsync(Do.Put(price, "1"), Do.Put(other, "1"));
        var buying = Task.WhenAll(Enumerable.Range(0, 16).Select(async number =>
        {
            while (!done.IsCancellationRequested)
            {
                await CommitAsync(Do.Get(price), Do.Put($"{orders}{Interlocked.Increment(ref count):D9}", "1"), Do.Add($"a/{number}/n", 1));
            }
        }));
        for (var round = 1; round <= 3; round++)
        {
            await Cluster.WaitAsync("they buy", () => Task.FromResult(count), bought => bought > 32 * round, static bought => $"{bought}");
            await CommitAsync(Do.Add(price, 1), Do.Add(other, 1));
            Assert.NotNull(
                await Client.ScanRangeAsync(Bank, KeyInterval.OfPrefix(orders), backwards: true, Patience).FirstOrDefaultAsync());
        }

        await done.CancelAsync();
        await buying;
        Assert.Equal("4", await ValueAsync(price));
    }

    [Fact]
    public async Task Reads_of_all_accounts_and_transfers_that_never_pause_both_get_through()
    {
        using var done = new CancellationTokenSource();
        string[] accounts = [.. Enumerable.Range(0, 96).Select(static number => $"{"amz"[number % 3]}/wide/{number}")];
        var (made, sums) = (new int[16], new ConcurrentBag<long>());
        var transfers = Task.WhenAll(Enumerable.Range(0, made.Length).Select(async number =>
        {
            for (var random = new Random(number); !done.IsCancellationRequested; Interlocked.Increment(ref made[number]))
            {
                var from = random.Next(accounts.Length);
                await CommitAsync(Do.Add(accounts[from], -1), Do.Add(accounts[(from + 1) % accounts.Length], 1));
            }
        }));
        try
        {
            await UntilAllMoveAsync();
            await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
            {
                for (var round = 0; round < 3; round++)
                {
                    var read = await Client.GetManyAsync(Bank, accounts, Patience);
                    Assert.Null(read.Rejection);
                    sums.Add(read.Entries.Sum(static entry => long.Parse(entry?.ValueText() ?? "0", CultureInfo.InvariantCulture)));
                }
            }));
            await UntilAllMoveAsync();
        }
        finally
        {
            await done.CancelAsync();
            await transfers;
        }

        Assert.Equal(new long[12], sums);

        Task UntilAllMoveAsync()
        {
            int[] before = [.. made];
            return Cluster.WaitAsync(
                "all transfer", () => Task.FromResult(made.Where((count, at) => count == before[at]).Count()),
                static idle => idle == 0, static idle => $"{idle} do not");
        }
    }

    [Fact]
    public async Task A_batch_without_any_time_is_refused()
    {
        var batch = TransactionLimits.Address(shared.Keyspace, BatchOperation.Of(null, [Do.Put("a/9", "1"), Do.Put("z/9", "1")]));
        await Cluster.WhileLedAsync(shared.Keyspace.ShardAt(0), async leader =>
            Assert.IsType<Rejected>(await Cluster.Replica(leader).WriteAsync(new(new(1), new(1), batch, TimeSpan.FromTicks(-4)))));
    }

    [Fact]
    public async Task Within_one_shard_nothing_is_coordinated_and_over_two_it_takes_three_entries()
    {
        using var attempts = new MeterReadings(
            [.. Cluster.Silos.Select(static silo => silo.Services.GetRequiredService<Basics.ReplicaMetrics>().TransactionAttempts)]);
        await CommitAsync(Do.Add("a/7", 1), Do.Add("z/7", 1));
        await ValueAsync("z/7");

        // An election or a session adds an entry, so the least of several counts.
        var (alone, across) = (new List<(ulong, long)>(), new List<ulong>());
        for (var i = 0; i < 5; i++)
        {
            var (before, counted) = (await CommitAsync(Do.Add("z/7", 1), Do.Add("z/8", 1)), (long)attempts.Sum);
            var next = await CommitAsync(Do.Add("z/7", 1), Do.Add("z/8", 1));
            alone.Add((next.Revision.Value - before.Revision.Value, (long)attempts.Sum - counted));
            await CommitAsync(Do.Add("a/7", 1), Do.Add("z/7", 1));
            across.Add(((ReadServed)await Client.GetAsync(Bank, "z/7", Patience)).Entry!.ModifyRevision.Value - next.Revision.Value);
        }

        Assert.Equal(((1UL, 0L), 2UL), (alone.Min(), across.Min()));
        Assert.InRange(attempts.Sum, 6, long.MaxValue);
    }

    private async Task<AppliedBatch> CommitAsync(params WriteOperation[] steps) =>
        Assert.IsType<AppliedBatch>(await Client.BatchAsync(Bank, null, steps, timeout: Patience));

    private async Task RefusedAsync(RejectionReason reason, string text, params WriteOperation[] steps)
    {
        var rejected = Assert.IsType<Rejected>(await Client.BatchAsync(Bank, null, steps, timeout: Patience));
        Assert.Equal(reason, rejected.Reason);
        Assert.Contains(text, rejected.Detail);
    }

    private async Task<string?> ValueAsync(string key) =>
        Assert.IsType<ReadServed>(await Client.GetAsync(Bank, key, Patience)).Entry?.ValueText();
}
