using System.Text.Json;
using MultiDc.Grains;

namespace MultiDc.Consul.Tests.InMemory;

public sealed class TreeTests : MemoryTests
{
    private IMultiDcClient Other => field ??= Memory.Store.CreateClient(new());

    [Theory]
    [InlineData("delete-tree", "[t/a]")]
    [InlineData("get-tree", "[t/b,t/a]")]
    public async Task A_transaction_sees_a_key_that_is_created_in_its_tree_before_it_commits(string verb, string results)
    {
        var commits = 0;
        BeforeEachCommit(() => commits++ == 0 ? Other.PutAsync("consul", "kv/t/b", "") : Task.CompletedTask);
        (await TransactAsync((verb, "t/"), ("set", "t/a"))).Pick("Results.*.KV.Key").Is($"200 {results}");
        Assert.Equal(verb == "get-tree" ? 200 : 404, (await Api.GetAsync("/v1/kv/t/b")).Status);
    }

    [Fact]
    public async Task All_transactions_that_replace_a_tree_succeed_and_one_key_stays()
    {
        BeforeEachCommit(static () => Task.Delay(1));
        var answers = await Task.WhenAll(Enumerable.Range(0, 200).Select(i => TransactAsync(("delete-tree", "t/"), ("set", $"t/{i}"))));
        Assert.All(answers, static answer => answer.Is("200 *"));
        (await Api.GetAsync("/v1/kv/t/?keys")).Pick("#").Is("200 1");
    }

    [Fact]
    public async Task A_tree_is_replaced_although_others_keep_changing_and_creating_its_keys()
    {
        BeforeEachCommit(() => Other.BatchAsync("consul", [], [Do.Put("kv/t/a", "other"), Do.Put($"kv/t/{Guid.NewGuid()}", "")]));
        (await TransactAsync(("delete-tree", "t/"), ("set", "t/a"), ("get-tree", "t/"))).Pick("Results.*.KV.Key").Is("200 [t/a,t/a]");
        (await Api.GetAsync("/v1/kv/t/?recurse")).Pick("*.Key *.Value").Is("200 [t/a] [null]");
    }

    [Fact]
    public async Task A_transaction_sees_a_key_that_has_left_the_part_which_it_deletes()
    {
        await Api.GivenAsync("/v1/kv/t/a/x");
        BeforeEachCommit(() => Other.BatchAsync("consul", [When.Exists("kv/t/a/x")], [Do.Delete("kv/t/a/x"), Do.Put("kv/t/b", "")]));
        (await TransactAsync(("delete-tree", "t/a/"), ("get-tree", "t/"))).Pick("Results.*.KV.Key").Is("200 [t/b]");
    }

    [Fact]
    public async Task A_tree_counts_as_one_of_128_operations() =>
        (await TransactAsync([("delete-tree", "t/"), .. Enumerable.Range(0, 127).Select(static i => ("set", $"t/{i}"))])).Is("200 *");

    [Fact]
    public async Task A_deleted_tree_takes_its_locks_along_and_one_that_is_too_large_stays()
    {
        await FillAsync(DeletePrefixOperation.MaxKeys - 1, 1);
        await Api.GivenAsync($"/v1/kv/t/l?acquire={await Api.CreateSessionAsync()}");
        (await TransactAsync(("delete-tree", "t/"), ("set", "t/l"))).Is("413 *1024 keys*recurse");
        (await Api.GetAsync("/v1/kv/t/?keys")).Pick("#").Is("200 1024");
        await Api.DeleteAsync("/v1/kv/t/00000");
        var created = (await TransactAsync(("delete-tree", "t/"), ("set", "t/l")))["Results.0.KV.CreateIndex"];
        (await Api.GetAsync("/v1/kv/t/?recurse")).Pick("# 0.Session 0.CreateIndex 0.ModifyIndex").Is($"200 1 - {created} {created}");
        Assert.Empty(await Other.ScanAsync("consul", "lock/").ToArrayAsync());
    }

    [Fact]
    public async Task A_put_of_a_locked_key_succeeds_although_another_always_comes_first_and_never_brings_a_lock_back()
    {
        await using var second = await Gateway.StartAsync(Other, Memory.Time);
        var session = await Api.CreateSessionAsync();
        await Api.GivenAsync($"/v1/kv/l?acquire={session}");
        BeforeEachCommit(() => second.Api.GivenAsync("/v1/kv/l", $"{Guid.NewGuid()}"));
        await Api.GivenAsync("/v1/kv/l", "x");
        BeforeEachCommit(() => second.Api.PutAsync($"/v1/kv/l?release={session}"));
        await Api.GivenAsync("/v1/kv/l", "y");
        (await Api.GetAsync("/v1/kv/l")).Pick("0.Session 0.Value").Is("200 - eQ==");
    }

    // Each write moves one key from the first page to the last, or back.
    [Fact]
    public async Task A_list_never_shows_half_of_a_transaction()
    {
        await FillAsync(1500, 1);
        await Other.PutAsync("consul", "kv/t/z", "");
        var reading = Task.Run(async () =>
        {
            for (var round = 0; round < 10; round++)
            {
                (await Api.GetAsync("/v1/kv/t/?keys")).Pick("#").Is("200 1501");
                (await Api.GetAsync("/v1/kv/t/?recurse&consistent")).Pick("#").Is("200 1501");
                (await TransactAsync(("get-tree", "t/"))).Pick("Results.#").Is("200 1501");
            }
        });
        for (var (from, to) = ("kv/t/z", "kv/t/-"); !reading.IsCompleted; (from, to) = (to, from))
        {
            await Other.BatchAsync("consul", [], [Do.Delete(from), Do.Put(to, "")]);
            await Task.Delay(1);
        }

        await reading;
    }

    [Fact]
    public async Task A_list_ends_although_the_last_revision_has_changed_no_key()
    {
        await Api.GivenAsync("/v1/kv/t/a");
        Memory.Store.Faults.OnRead = (_, _) =>
        {
            Task.Run(() => Other.BatchAsync("consul", [When.Exists("none")], [Do.Delete("none")])).Wait();
            return null;
        };
        (await Api.GetAsync("/v1/kv/t/?keys")).Pick("*").Is("200 [t/a]");
    }

    [Theory, Trait("Tier", "cluster")]
    [InlineData("t/?recurse", 15_000_000)]
    [InlineData("?keys&separator=/", 6)]
    public async Task Thirty_watchers_of_50_000_keys_share_their_scans(string query, int leastBytes)
    {
        await FillAsync(50_000, 200);
        await Memory.WaitForMirrorAsync(Api);
        var (index, scans) = ((await Api.GetAsync("/v1/kv/none")).Index, 0);
        Task<long>[] watchers = [.. Enumerable.Range(0, 30).Select(_ => WatchAsync())];
        await Wait.UntilAsync("all wait", () => Memory.Gateway.Waiting + watchers.Count(static one => one.IsCompleted) == 30);
        Memory.Store.Faults.OnRead = (_, key) =>
        {
            Interlocked.Add(ref scans, key.Span.StartsWith("kv/"u8) ? 1 : 0);
            return null;
        };

        // Only requests that overlap share a list, so none may end before the last one has read it.
        HoldAnswersUntilReady(watchers.Length);
        await Other.PutAsync("consul", "kv/t/new", "");
        Assert.All(await Task.WhenAll(watchers), bytes => Assert.InRange(bytes, leastBytes, 2 * leastBytes));
        Assert.Equal(1, scans);

        async Task<long> WatchAsync()
        {
            await using var body = await Api.Http.GetStreamAsync(new Uri($"{Api.Address}/v1/kv/{query}&index={index}"));
            var (buffer, bytes) = (new byte[65_536], 0L);
            while (await body.ReadAsync(buffer) is > 0 and var read)
            {
                bytes += read;
            }

            return bytes;
        }
    }

    [Fact]
    public async Task A_count_of_keys_needs_one_shard_and_a_small_number()
    {
        await Other.CreateKeyspaceAsync("wide", 2);
        foreach (var (keyspace, count) in new[] { ("wide", 0), ("consul", 129), ("consul", -1) })
        {
            var result = await Other.BatchAsync(keyspace, [Compare.KeyCount("k"u8.ToArray(), count)], [Do.Delete("k")]);
            Assert.StartsWith("a count of keys", Assert.IsType<Rejected>(result).Detail);
        }

        var deletion = await Other.BatchAsync("wide", [], [], [new DeletePrefixOperation("k"u8.ToArray())]);
        Assert.EndsWith("a single Raft shard", Assert.IsType<Rejected>(deletion).Detail);
    }

    private void HoldAnswersUntilReady(int count)
    {
        var allReady = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Memory.Gateway.BeforeAnswer = () =>
        {
            if (Interlocked.Decrement(ref count) == 0)
            {
                allReady.SetResult();
            }

            return allReady.Task.WaitAsync(Wait.Patience);
        };
    }

    private void BeforeEachCommit(Func<Task> act) => Memory.Store.Faults.OnWrite = (_, _) => WriteFault.Custom(async send =>
    {
        await act();
        return await send();
    });

    private Task<Answer> TransactAsync(params (string Verb, string Key)[] all) =>
        Api.PutAsync("/v1/txn", JsonSerializer.Serialize(all.Select(static one => new { KV = new { one.Verb, one.Key } })));

    private async Task FillAsync(int keys, int bytes)
    {
        foreach (var some in Enumerable.Range(0, keys).Select(i => Do.PutBytes($"kv/t/{i:00000}", new byte[bytes])).Chunk(128))
        {
            Assert.IsType<AppliedBatch>(await Other.BatchAsync("consul", [], some));
        }
    }
}
