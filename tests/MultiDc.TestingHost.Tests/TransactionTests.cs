using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Linearizability;
using MultiDc.Ring;

namespace MultiDc.TestingHost.Tests;

public sealed class TransactionTests : IDisposable
{
    private readonly FakeTimeProvider time = new();
    private readonly InMemoryMultiDc multiDc;

    public TransactionTests() => multiDc = new(time);

    private IMultiDcClient Client => multiDc.Client;

    private MultiDcKeyspace Data => Client.Keyspace("default");

    public void Dispose() => multiDc.Dispose();

    [Fact]
    public async Task Reads_see_own_writes_and_others_see_them_only_at_the_end()
    {
        await Data.PutAsync("{t}/n", "5");
        await Data.PutAsync("{t}/gone", "text");
        MultiDcTransaction? escaped = null;
        Assert.IsType<Applied>(await Client.TransactAsync("default", async tx =>
        {
            escaped = tx;
            tx.Add("{t}/n", 2);
            tx.Add("{t}/n", 3);
            tx.Delete("{t}/gone");
            Assert.Null(await tx.GetStringAsync("{t}/gone"));
            tx.Add("{t}/gone", 4);
            tx.Add("{t}/brief", 100);
            tx.Put("{t}/brief", "1", TimeSpan.FromMinutes(1));
            tx.Add("{t}/brief", 1);
            Assert.Equal((10, 4), (await tx.GetNumberAsync("{t}/n"), await tx.GetNumberAsync("{t}/gone")));
            Assert.Equal(("2", "5"), (await tx.GetStringAsync("{t}/brief"), await Data.GetStringAsync("{t}/n")));
        }));

        Assert.Equal("10,4,2", await ReadAsync("{t}/n", "{t}/gone", "{t}/brief"));
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal("10,,10", await ReadAsync("{t}/n", "{t}/brief", "{t}/n"));
        Assert.Throws<InvalidOperationException>(() => escaped!.Delete("{t}/n"));
    }

    [Fact]
    public async Task Calls_cost_the_requests_that_the_page_names()
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        await Data.PutAsync(here, "1");

        Assert.Equal("read", await RequestsOfAsync(() => ReadAsync(here, $"{here}/absent", $"{here}/too")));
        Assert.Equal("read read read read", await RequestsOfAsync(() => ReadAsync(here, $"{here}/absent", there)));
        Assert.Equal("read read", await RequestsOfAsync(() => Client.TransactAsync(
            "default", async tx => await tx.GetNumberAsync(here) + await tx.GetNumberAsync($"{here}/absent"))));
        Assert.Equal("read write", await RequestsOfAsync(() => Client.TransactAsync("default", async tx =>
        {
            await tx.LoadAsync(here, $"{here}/absent");
            tx.Add($"{here}/sum", await tx.GetNumberAsync(here) + await tx.GetNumberAsync($"{here}/absent"));
            tx.Delete(here);
        })));
    }

    [Theory]
    [InlineData("returns", false)]
    [InlineData("returns", true)]
    [InlineData("throws", false)]
    [InlineData("throws", true)]
    [InlineData("writes", true)]
    [InlineData("reads too much", true)]
    public async Task What_comes_of_keys_of_different_moments_never_reaches_the_caller(string end, bool isOneShard)
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        var (second, runs) = (isOneShard ? $"{here}/2" : there, 0);
        await Data.AddAsync(here, 1);
        await Data.AddAsync(second, 1);

        var result = await Client.TransactAsync("default", async tx =>
        {
            var first = await tx.GetNumberAsync(here);
            if (runs++ == 0)
            {
                await Data.AddAsync(here, 1);
                await Data.AddAsync(second, 1);
            }

            var lead = await tx.GetNumberAsync(second) - first;
            if (end == "writes")
            {
                tx.Add($"{here}/lead", lead);
            }

            if (end == "reads too much" && lead > 0)
            {
                await tx.LoadAsync([.. Enumerable.Range(0, 200).Select(i => $"{here}/{i}")]);
            }

            return end == "throws" ? lead + (1 / (1 - lead)) - 1 : lead;
        });

        Assert.Equal((0, 2, 0), (result.EnsureApplied(), result.Attempts, await Data.GetNumberAsync($"{here}/lead")));
    }

    [Fact]
    public async Task An_exception_after_valid_reads_reaches_the_caller_and_nothing_is_written()
    {
        await Assert.ThrowsAsync<DivideByZeroException>(() => Client.TransactAsync("default", static async tx =>
        {
            tx.Put("{t}/a", "1");
            tx.Add("{t}/b", 1 / await tx.GetNumberAsync("{t}/zero"));
        }));
        Assert.Null(await Data.GetStringAsync("{t}/a"));
    }

    [Theory]
    [InlineData("neighbour", false, 1)]
    [InlineData("neighbour", true, 1)]
    [InlineData("deleted", false, 2)]
    [InlineData("deleted", true, 2)]
    [InlineData("expired", false, 2)]
    [InlineData("forgotten", false, 2)]
    [InlineData("forgotten", true, 2)]
    public async Task An_absent_key_counts_only_if_the_history_shows_that_it_stayed_absent(string change, bool isWrapped, int attempts)
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        var runs = 0;
        var result = await (isWrapped ? Wrapper.Of(Client) : Client).TransactAsync("default", async tx =>
        {
            await tx.LoadAsync(here, there);
            if (runs++ == 0)
            {
                await Data.PutAsync(change == "neighbour" ? $"{here}/other" : here, "v", new TimeToLive(TimeSpan.FromSeconds(5)));
                time.Advance(TimeSpan.FromSeconds(change == "expired" ? 10 : 0));
                if (change is "deleted" or "forgotten")
                {
                    await Data.DeleteAsync(here);
                }

                if (change == "forgotten")
                {
                    multiDc.ForgetChanges();
                }
            }

            return await tx.GetStringAsync(here);
        }, TransactionWorkloads.Patience);

        Assert.Equal((null, attempts), (result.EnsureApplied(), result.Attempts));
    }

    [Fact]
    public async Task GetMany_never_misses_a_token_that_moves_between_shards()
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        await Data.PutAsync(there, "token");

        // The token is always in one of the keys. For a while it leaves each key just before that key is read.
        var (faults, moves) = (new ClientFaults(), 0);
        faults.OnRead = (_, key) =>
        {
            var asked = System.Text.Encoding.UTF8.GetString(key.Span);
            if (Interlocked.Increment(ref moves) <= 8)
            {
                Task.Run(async () =>
                {
                    await Data.PutAsync(asked == here ? there : here, "token");
                    await Data.DeleteAsync(asked);
                }).GetAwaiter().GetResult();
            }

            return null;
        };

        var read = await multiDc.CreateClient(faults).GetManyAsync("default", [here, there]);
        Assert.Contains(read.Entries, static entry => entry is not null);
    }

    [Fact]
    public async Task It_never_runs_again_after_Unknown_or_a_rejected_read()
    {
        multiDc.Faults.NextWrites(WriteFault.AnswerLost);
        var lost = await Client.TransactAsync("default", static async tx =>
        {
            tx.PutValue("n", await tx.GetNumberAsync("n") + 1);
            return "done";
        });
        Assert.Equal((true, null, 1, 1), (lost.Outcome is Unknown, lost.Value, lost.Attempts, await Data.GetNumberAsync("n")));
        Assert.Throws<MultiDcOutcomeUnknownException>(lost.EnsureApplied);

        multiDc.Faults.NextReads(RejectionReason.Unavailable);
        var unread = await Client.TransactAsync("default", static async tx =>
        {
            tx.Delete("n");
            await Assert.ThrowsAsync<MultiDcRejectedException>(() => tx.GetStringAsync("other"));
        });
        Assert.Equal((RejectionReason.Unavailable, 1), (Assert.IsType<Rejected>(unread).Reason, await Data.GetNumberAsync("n")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_runs_again_in_a_new_keyspace_of_the_name_and_ends_if_there_is_none(bool isWrapped)
    {
        var (client, runs) = (isWrapped ? Wrapper.Of(Client) : Client, 0);
        Assert.IsType<Applied>(await Client.CreateKeyspaceAsync("bank", 2));
        var result = await client.TransactAsync("bank", async tx =>
        {
            tx.Put("k", await tx.GetStringAsync("k") ?? $"run {++runs}");
            if (runs == 1)
            {
                Assert.IsType<Applied>(await Client.DropKeyspaceAsync("bank"));
                Assert.IsType<Applied>(await Client.CreateKeyspaceAsync("bank", 3));
            }
        }, TransactionWorkloads.Patience);
        Assert.Equal((true, "run 2"), (result is Applied, await Client.Keyspace("bank").GetStringAsync("k")));

        var dropped = await client.TransactAsync("bank", async tx =>
        {
            tx.Delete("k");
            await Client.DropKeyspaceAsync("bank");
        }, TransactionWorkloads.Patience);
        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>(dropped).Reason);
    }

    [Fact]
    public async Task What_cannot_work_is_refused_with_its_cause_and_sends_no_write()
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(Client);
        var many = Enumerable.Range(0, 129).Select(n => $"{here}/{n}").ToList();
        Assert.IsType<Applied>(await Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")));

        Assert.Equal("read", await RequestsOfAsync(async () =>
        {
            await RefusedAsync(
                "are in different shards: give them a common {tag}. Or allow that: multidc keyspace alter default --transactions on",
                async tx => tx.Add(there, await tx.GetNumberAsync(here)));
            await RefusedAsync("reads 129 keys; at most 128", tx => tx.LoadAsync(many));
            await RefusedAsync("writes 129 keys; at most 128", tx => Task.Run(() => many.ForEach(tx.Delete)));
            await RefusedAsync("at most 2097152", tx => Task.Run(() => many[..3].ForEach(key => tx.PutBytes(key, new byte[1_000_000]))));
            await RefusedAsync("the key has 2000 bytes", static tx => tx.GetStringAsync(new string('k', 2000)));
            await RefusedAsync("has registers, which have no transactions", static tx => tx.GetStringAsync("k"), "flags");
        }));
        Assert.Equal(128, (await Client.GetManyAsync("default", many[..128])).Entries.Count);
        Assert.Equal(RejectionReason.UnknownKeyspace, (await Client.GetManyAsync("none", [here])).Rejection?.Reason);

        async Task RefusedAsync(string cause, Func<MultiDcTransaction, Task> function, string keyspace = "default")
        {
            var rejected = Assert.IsType<Rejected>(await Client.TransactAsync(keyspace, function));
            Assert.Equal(RejectionReason.InvalidArgument, rejected.Reason);
            Assert.Contains(cause, rejected.Detail);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Sixteen_clients_on_two_accounts_all_make_progress(bool acrossShards)
    {
        await Client.AlterKeyspaceAsync("default", new() { TurnsTransactionsOn = acrossShards });
        await TransactionWorkloads.TransferAsync([.. Enumerable.Range(0, 16).Select(_ => multiDc.CreateClient())], 25, acrossShards);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_history_with_lost_requests_and_answers_passes_the_checker(bool acrossShards)
    {
        await Client.AlterKeyspaceAsync("default", new() { TurnsTransactionsOn = acrossShards });
        var writes = 0;
        multiDc.Faults.OnWrite = (_, _) => (Interlocked.Increment(ref writes) % 12) switch
        {
            0 => WriteFault.AnswerLost,
            3 => WriteFault.RequestLost,
            6 => WriteFault.Late,
            9 => WriteFault.Reject(RejectionReason.Unavailable),
            _ => null,
        };

        var history = await TransactionWorkloads.AppendToListsAsync(
            [Client, Client, Client, Client, Client, Wrapper.Of(Client)], 100, acrossShards);
        Assert.Contains(history, static one => one.Result == OperationResult.Unknown);
    }

    // The client has one span for each request to a shard.
    private static async Task<string> RequestsOfAsync(Func<Task> call)
    {
        using var test = new Activity("test").Start();
        var names = new ConcurrentQueue<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "MultiDc",
            Sample = (ref options) => options.TraceId == test.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = span =>
            {
                if (span.TraceId == test.TraceId)
                {
                    names.Enqueue(span.OperationName);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        await call();
        return string.Join(' ', names);
    }

    private async Task<string> ReadAsync(params string[] keys) =>
        string.Join(',', (await Client.GetManyAsync("default", keys)).Entries.Select(static entry => entry?.ValueText()));

    /// <summary>An application's own client, which has only the public methods.</summary>
    public class Wrapper : DispatchProxy
    {
        private IMultiDcClient? inner;

        public static IMultiDcClient Of(IMultiDcClient client)
        {
            var wrapper = Create<IMultiDcClient, Wrapper>();
            ((Wrapper)wrapper).inner = client;
            return wrapper;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Invoke(inner, args);
    }
}
