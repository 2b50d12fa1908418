using System.Collections.Concurrent;
using MultiDc.Client;
using MultiDc.Linearizability;

namespace MultiDc.TestingHost.Tests;

/// <summary>Concurrent transactions, for the system in memory and for a cluster.</summary>
internal static class TransactionWorkloads
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    /// <summary>Each key is a tag, so longer keys that begin with it are in its shard.</summary>
    public static async Task<(string Here, string There)> KeysOfTwoShardsAsync(IMultiDcClient client, string prefix = "")
    {
        var keyspace = (await client.ListKeyspacesAsync())!.Single(static one => one.Name == "default");
        var keys = Enumerable.Range(0, 100).Select(n => $"{prefix}{{{n}}}")
            .DistinctBy(key => keyspace.ShardOf(System.Text.Encoding.UTF8.GetBytes(key))).ToArray();
        return (keys[0], keys[1]);
    }

    public static async Task TransferAsync(IMultiDcClient[] clients, int transfersOfEach, bool acrossShards)
    {
        var (a, b) = acrossShards ? await KeysOfTwoShardsAsync(clients[0], "hot/") : ("{hot}/a", "{hot}/b");
        var count = $"{a}/count";
        await Task.WhenAll(clients.Select((client, n) => Task.Run(async () =>
        {
            var (from, to) = n % 2 == 0 ? (a, b) : (b, a);
            for (var i = 0; i < transfersOfEach; i++)
            {
                Assert.IsType<Applied>(await client.TransactAsync("default", async tx =>
                {
                    var (source, target) = (await tx.GetNumberAsync(from), await tx.GetNumberAsync(to));
                    await Task.Yield();
                    Assert.Equal(0, source + target);
                    tx.PutValue(from, source - n);
                    tx.PutValue(to, target + n);
                    tx.Add(count, 1);
                }, Patience));
            }
        })));

        long moved = transfersOfEach * Enumerable.Range(0, clients.Length).Sum(static n => n % 2 == 0 ? n : -n);
        var read = await clients[0].GetManyAsync("default", [a, b, count], Patience);
        Assert.Equal([-moved, moved, clients.Length * transfersOfEach], read.Entries.Select(static e => long.Parse(e!.ValueText())));
    }

    /// <summary>Transactions read two shards, and append in one or in both. Returns the history, which has passed the checker.</summary>
    public static async Task<ListTransaction[]> AppendToListsAsync(IMultiDcClient[] clients, int transactionsOfEach, bool acrossShards)
    {
        var (here, there) = await KeysOfTwoShardsAsync(clients[0], acrossShards ? "lists/across/" : "lists/");
        string[] keys = [$"{here}/0", $"{here}/1", $"{there}/0", $"{there}/1"];
        var history = new ConcurrentQueue<ListTransaction>();
        var (clock, numbers) = (0L, 0L);
        await Task.WhenAll(clients.Select((client, n) => Task.Run(async () =>
        {
            var random = new Random(n);
            for (var i = 0; i < transactionsOfEach; i++)
            {
                var (first, kind) = (random.Next(keys.Length), random.Next(4));
                await (kind switch
                {
                    0 => GetManyAsync(n),
                    1 => TransactAsync(n, [keys[first], keys[first ^ 2], keys[first ^ 1]], 0),
                    _ => TransactAsync(n, [keys[first], keys[first ^ (acrossShards ? 2 : 1)]], kind - 1),
                });
            }
        })));
        await GetManyAsync(0);

        ListTransaction[] all = [.. history];
        var anomalies = TransactionChecker.Check(all);
        Assert.True(anomalies.Count == 0, string.Join('\n', anomalies));
        Assert.InRange(all[^1].Steps.Sum(static step => ((ListRead)step).Numbers.Count), transactionsOfEach / 2, int.MaxValue);
        return all;

        async Task GetManyAsync(int n)
        {
            var start = Interlocked.Increment(ref clock);
            var read = await clients[n].GetManyAsync("default", keys, Patience);
            Assert.Null(read.Rejection);
            history.Enqueue(new(
                n, start, Interlocked.Increment(ref clock), OperationResult.Ok,
                [.. keys.Zip(read.Entries, (key, entry) => new ListRead(key, entry?.ValueAs<long[]>(clients[n]) ?? []))]));
        }

        async Task TransactAsync(int n, string[] read, int appends)
        {
            var (start, steps) = (Interlocked.Increment(ref clock), new List<ListStep>());
            var outcome = await clients[n].TransactAsync("default", async tx =>
            {
                // The numbers of an earlier attempt must never be seen.
                history.Enqueue(new(n, start, null, OperationResult.Fail, steps));
                steps = [];
                for (var i = 0; i < read.Length; i++)
                {
                    var list = await tx.GetValueAsync<long[]>(read[i]) ?? [];
                    steps.Add(new ListRead(read[i], list));
                    await Task.Yield();
                    if (i < appends)
                    {
                        var number = Interlocked.Increment(ref numbers);
                        steps.Add(new ListAppend(read[i], number));
                        tx.PutValue<long[]>(read[i], [.. list, number]);
                    }
                }
            }, Patience);
            var result = outcome switch { Applied => OperationResult.Ok, Unknown => OperationResult.Unknown, _ => OperationResult.Fail };
            history.Enqueue(new(n, start, Interlocked.Increment(ref clock), result, steps));
        }
    }
}
