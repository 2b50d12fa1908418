using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.TestingHost.Tests;

/// <summary>A keyspace with transactions, in memory.</summary>
public sealed class SeveralShardsTests : IDisposable
{
    private readonly FakeTimeProvider time = new();
    private readonly InMemoryMultiDc multiDc;

    public SeveralShardsTests() => multiDc = new(time, shardCount: 32, transactions: true);

    private IMultiDcClient Client => multiDc.Client;

    private MultiDcKeyspace Data => multiDc.CreateClient().Keyspace("default");

    public void Dispose() => multiDc.Dispose();

    [Fact]
    public async Task The_examples_of_the_page_do_what_they_say()
    {
        var client = Client;
        Assert.IsType<Applied>(await client.CreateKeyspaceAsync(new KeyspaceDescriptor("bank", 8, []) { HasTransactions = true }));

        #region transfer
        var bank = client.Keyspace("bank");
        await bank.PutAsync("ada", "100");

        bool paid = await bank.TransactAsync(async tx =>
        {
            long ada = await tx.GetNumberAsync("ada");
            if (ada < 30)
            {
                return false;
            }

            tx.PutValue("ada", ada - 30);   // writes stay in the client until the function returns
            tx.Add("bob", 30);
            return true;
        });

        var both = await bank.GetManyAsync(["ada", "bob"]);   // reads both at one instant; the entry of a missing key is null
        string balances = $"{both[0]?.ValueText()} and {both[1]?.ValueText()}";   // 70 and 30
        #endregion

        Assert.Equal((true, "70 and 30"), (paid, balances));
        var keyspace = (await client.ListKeyspacesAsync())!.Single(static one => one.Name == "bank");
        Assert.NotEqual(keyspace.ShardOf("ada"u8), keyspace.ShardOf("bob"u8));
    }

    [Fact]
    public Task Batches_end_as_in_a_real_system() => BatchesOverShards.TryAsync(Client);

    [Fact]
    public async Task A_session_reads_nothing_older_than_the_value_that_has_rejected_its_batch()
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        var keyspace = (await Client.ListKeyspacesAsync())!.Single(static one => one.Name == "default");

        // Once the text is in the decider, and once in a participant.
        foreach (var (text, number) in new[] { (here, there), (there, here) })
        {
            var session = new ReadSession();
            var client = Client.InSession(session);
            await client.Keyspace("default").BatchAsync([Do.Put(text, "1"), Do.Put(number, "1")]);
            var written = Assert.IsType<Applied>(await Client.PutAsync("default", text, "text"));
            var rejected = Assert.IsType<Rejected>(await client.BatchAsync("default", null, [Do.Add(text, 1), Do.Add(number, 1)]));
            Assert.Equal(RejectionReason.NotAnInteger, rejected.Reason);

            // Without a minimum, the read is linearizable.
            var minimum = SessionToken.Parse($"{session.Token}").MinimumOf(keyspace.ShardOf(Encoding.UTF8.GetBytes(text)));
            Assert.InRange(minimum?.Value ?? ulong.MaxValue, written.Revision.Value, ulong.MaxValue);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_guard_is_forgotten_in_all_shards_to_which_its_batches_have_brought_it(bool isTransaction)
    {
        var (former, guard) = (new Guard("order", 1), new Guard("order", 2));
        string[] keys = ["{order}/state", .. Enumerable.Range(0, 8).Select(static n => $"sum/{n}")];
        var guarded = Client.InSession(new()).Keyspace("default").WithGuard(guard);
        foreach (var key in keys[1..])
        {
            await (isTransaction
                ? guarded.TransactAsync(async tx => tx.PutValue(keys[0], await tx.GetNumberAsync(key)))
                : guarded.BatchAsync([Do.Add(keys[0], 1), Do.Add(key, 1)]));
        }

        Assert.IsType<Rejected>(await Client.ForgetGuardAsync("default", keys[0], former));
        Assert.All(await WriteAsFormerAsync(), static result => Assert.IsType<Rejected>(result));
        Assert.IsType<Applied>(await Client.ForgetGuardAsync("default", keys[0], guard));
        Assert.All(await WriteAsFormerAsync(), static result => Assert.IsType<Applied>(result));

        Task<WriteResult[]> WriteAsFormerAsync() => Task.WhenAll(keys.Select(key => Client.DeleteAsync("default", key, former)));
    }

    [Fact]
    public async Task Keys_expire_and_quotas_hold_in_every_shard()
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        await Data.BatchAsync([Do.Put(here, "v", TimeSpan.FromMinutes(1)), Do.Put(there, "v", TimeSpan.FromMinutes(1))]);
        time.Advance(TimeSpan.FromSeconds(59));
        Assert.All(await Data.GetManyAsync([here, there]), Assert.NotNull);
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.All(await Data.GetManyAsync([here, there]), Assert.Null);

        Assert.IsType<Applied>(await Client.AlterKeyspaceAsync("default", new() { MaxShardBytes = 1000 }));
        foreach (var (full, other) in new[] { (here, there), (there, here) })
        {
            await Data.PutAsync(full, new string('v', 1000));
            var refused = await Assert.ThrowsAsync<MultiDcRejectedException>(() => Data.BatchAsync([Do.Put(full, ""), Do.Put(other, "")]));
            Assert.Equal(RejectionReason.QuotaExceeded, refused.Reason);
            Assert.True((await Data.BatchAsync([When.Absent(other)], [Do.Delete(full), Do.Add(other, 1), Do.Delete(other)])).Succeeded);
        }
    }

    [Fact]
    public async Task Whoever_has_read_one_new_value_reads_the_other_too()
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        var writing = Task.WhenAll(Enumerable.Range(0, 2).Select(_ => Task.Run(async () =>
        {
            for (var i = 0; i < 500; i++)
            {
                await Data.BatchAsync([Do.Add(here, 1), Do.Add(there, 1)]);
            }
        })));
        for (var (last, turn) = (0L, 0); !writing.IsCompleted; turn++)
        {
            var next = await Data.GetNumberAsync(turn % 2 == 0 ? here : there);
            Assert.InRange(next, last, 1000);
            last = next;
        }

        await writing;
        Assert.Equal(["1000", "1000"], (await Data.GetManyAsync([here, there])).Select(static entry => entry?.ValueText()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Keys_that_never_rest_are_read_with_a_batch(bool isWrapped)
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        multiDc.Faults.OnRead = (_, _) =>
        {
            Task.Run(() => Data.BatchAsync([Do.Add(here, 1), Do.Add(there, -1)])).GetAwaiter().GetResult();
            return null;
        };

        // A batch without an answer is no reason to give up.
        multiDc.Faults.NextWrites(WriteFault.AnswerLost);
        var client = isWrapped ? TransactionTests.Wrapper.Of(Client) : Client;
        var read = await client.GetManyAsync("default", [here, $"{here}/absent", there], TransactionWorkloads.Patience);
        Assert.Equal((null, $"-{read.Entries[0]!.ValueText()}"), (read.Entries[1], read.Entries[2]!.ValueText()));

        var sum = await client.TransactAsync(
            "default", async tx => await tx.GetNumberAsync(here) + await tx.GetNumberAsync(there), TransactionWorkloads.Patience);
        Assert.Equal((0, 2), (sum.EnsureApplied(), sum.Attempts));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_key_that_a_batch_found_absent_is_checked_by_the_revisions_of_its_own_shard(bool isSwapped)
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        (here, there) = isSwapped ? (there, here) : (here, there);
        for (var i = 0; i < 50; i++)
        {
            await Data.AddAsync(there, 1);
        }

        var runs = 0;
        var result = await Client.TransactAsync("default", async tx =>
        {
            await tx.LoadAsync(here, there);
            if (++runs == 1)
            {
                await Data.AddAsync(there, 1);
            }
            else if (runs == 2)
            {
                // This run reads a key more than the batch has, while the absent key exists.
                await Data.PutAsync(here, "v");
                await tx.LoadAsync($"{there}/more");
                await Data.DeleteAsync(here);
            }

            return runs;
        });
        Assert.Equal(3, result.EnsureApplied());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_former_holder_writes_nothing_and_the_present_one_everything(bool isSemaphore)
    {
        var former = await AcquireAsync();
        await former.DisposeAsync();
        await using var present = await AcquireAsync();
        for (var n = 0; n < 8; n++)
        {
            Func<MultiDcKeyspace, Task>[] writes =
            [
                space => space.AddAsync("{order}/state", 1),
                space => space.BatchAsync([Do.Add("{order}/state", 1), Do.Put($"log/{n}", "v")]),
                space => space.BatchAsync([Do.Put($"log/{n}", "v"), Do.Add("{order}/state", 1)]),
                space => space.BatchAsync([When.Absent($"stop/{n}")], [Do.Add("{order}/state", 1)]),
                space => space.TransactAsync(async tx =>
                {
                    tx.Put($"log/{n}", "v");
                    tx.PutValue("{order}/state", await tx.GetNumberAsync("{order}/state") + 1);
                }),
            ];
            foreach (var write in writes)
            {
                var stale = await Assert.ThrowsAsync<MultiDcRejectedException>(() => write(Data.WithGuard(former.Guard)));
                Assert.Equal(RejectionReason.FencingTokenStale, stale.Reason);
            }

            Assert.Null(await Data.GetStringAsync($"log/{n}"));
            await Task.WhenAll(writes.Select(write => write(Data.WithGuard(present.Guard))));
        }

        Assert.Equal(40, await Data.GetNumberAsync("{order}/state"));

        Task<DistributedLock> AcquireAsync() => isSemaphore
            ? multiDc.Locks.AcquireSemaphoreAsync("default", "order", 1, TimeSpan.FromMinutes(1))
            : multiDc.Locks.AcquireAsync("default", "order", TimeSpan.FromMinutes(1));
    }

    [Theory]
    [InlineData(100, 1)]
    [InlineData(4, 40_000)]
    public async Task Past_the_limits_of_a_batch_keys_are_read_twice_as_before(int keyCount, int valueBytes)
    {
        string[] keys = [.. Enumerable.Range(0, keyCount).Select(static n => $"{n}")];
        await Task.WhenAll(keys.Select(key => Data.PutAsync(key, new byte[valueBytes])));
        var (runs, batches) = (0, 0);
        multiDc.Faults.OnWrite = (_, _) =>
        {
            batches++;
            return null;
        };

        await Client.Keyspace("default").TransactAsync(async tx =>
        {
            await tx.LoadAsync(keys);
            await (++runs < 4 ? Data.PutAsync(keys[0], new byte[valueBytes]) : Task.CompletedTask);
        });
        Assert.Equal((4, 1), (runs, batches));
    }
}
