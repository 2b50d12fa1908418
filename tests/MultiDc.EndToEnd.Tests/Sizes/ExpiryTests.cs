using System.Diagnostics;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>The small twins are the <c>ManyKeysTests</c> of the server.</summary>
[Trait("Tier", "long")]
public sealed class ExpiryTests(ITestOutputHelper output)
{
    private const string Keyspace = SizedSystem.Keyspace;

    // The keys must be written within this time, also on a slow machine.
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(6);

    [Fact]
    public async Task A_million_keys_expire_at_once_without_an_election_while_writes_a_lock_and_a_watch_go_on()
    {
        await using var system = new SizedSystem(output, shards: 1);
        await system.FoundAsync();
        var (client, rows) = (system.Client, new Rows("row/", 1_000_000, 256));
        await PutWithOneDeadlineAsync(client, rows);
        system.Tell("written");
        Assert.Equal(rows.Count, await client.CountAsync(Keyspace, KeyInterval.OfPrefix(rows.Prefix)));
        system.Tell("counted");

        await system.PinLeadersAsync();
        var terms = await system.SumTermsAsync();
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(15));
        using var locks = new MultiDcLocks(client, TimeProvider.System, Random.Shared.NextDouble);
        await using var held = await locks.AcquireAsync(Keyspace, "held", TimeSpan.FromSeconds(5));
        var watching = WatchAsync(Assert.IsType<Applied>(await client.PutAsync(Keyspace, "other", "v")).Revision);
        var slowestMilliseconds = 0.0;
        while (!watching.IsCompleted)
        {
            var startedAt = Stopwatch.GetTimestamp();
            Assert.IsType<Applied>(await client.PutAsync(Keyspace, "other", "v"));
            slowestMilliseconds = Math.Max(slowestMilliseconds, Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
        }

        Assert.Equal(rows.Count, await watching);
        system.Tell($"all have expired; the slowest put took {slowestMilliseconds:0} ms");
        Assert.Equal(0, await client.CountAsync(Keyspace, KeyInterval.OfPrefix(rows.Prefix)));
        Assert.False(held.Lost.IsCancellationRequested);
        Assert.Equal(terms, await system.SumTermsAsync());

        async Task<int> WatchAsync(Revision after)
        {
            var (seen, filter) = (0, WatchFilter.Prefix(rows.KeyOf(0).AsMemory(0, rows.Prefix.Length)));
            await foreach (var batch in client.WatchAsync(Keyspace, filter, WatchStart.After(after), null, limit.Token))
            {
                if (seen == 0 && batch.Events.Count > 0)
                {
                    system.Tell("the first have expired");
                }

                seen += batch.Events.Count;
                if (seen >= rows.Count)
                {
                    break;
                }
            }

            return seen;
        }
    }

    private static async Task PutWithOneDeadlineAsync(IMultiDcClient client, Rows rows)
    {
        Assert.IsType<Applied>(await client.PutAsync(Keyspace, "first", "v", new TimeToLive(Life)));
        var deadline = Assert.IsType<ReadServed>(await client.GetAsync(Keyspace, "first")).Entry!.Lease;
        var batches = Enumerable.Range(0, rows.Count).Select(i => new PutOperation(rows.KeyOf(i), rows.ValueOf(i)) { Lease = deadline })
            .Chunk(BatchOperation.MaxOperations);
        await Parallel.ForEachAsync(
            batches,
            new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (puts, stop) =>
                Assert.IsType<AppliedBatch>(await client.WriteAsync(Keyspace, BatchOperation.Of(null, puts), Life, stop)));
    }
}
