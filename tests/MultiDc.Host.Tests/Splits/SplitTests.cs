using System.Collections.Concurrent;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.CommandLine;
using MultiDc.Grains;
using static MultiDc.Host.Tests.Splits.SplitSteps;

namespace MultiDc.Host.Tests.Splits;

/// <summary>What applications and operators see of a split that the silos drive.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class SplitTests(SplitCluster shared) : IClassFixture<SplitCluster>
{
    private IMultiDcClient Client => shared.Cluster.Client;

    // It has not ordered the split, so its ring is old.
    private IMultiDcClient App => shared.Cluster.ClientIn("dc2");

    [Fact]
    public async Task A_keyspace_splits_by_size_and_then_by_order_and_requests_locks_and_a_watch_go_on()
    {
        await Client.RunAsync("keyspace create busy --shards 2 --transactions on");
        await Client.RunAsync("keyspace alter busy --split-at 1MB");
        await Client.FillAsync("busy", 400, new string('x', 7000));
        await UntilAsync("the keyspace in dc2", async () => await App.GetAsync("busy", "late") is ReadServed);
        using var locks = new MultiDcLocks(App, TimeProvider.System, static () => 0.5);
        using var stop = new CancellationTokenSource();
        var life = TimeSpan.FromSeconds(9);
        var held = await Task.WhenAll(Enumerable.Range(0, 12).Select(number => locks.AcquireAsync("busy", $"{number}", life)));
        var leader = await locks.Election("busy", "boss", life).CampaignAsync("first");
        var (waiter, rival) = (locks.AcquireAsync("busy", "0", life), locks.Election("busy", "boss", life).CampaignAsync("second"));
        var versions = new ConcurrentDictionary<string, ulong>();
        var watch = App.WatchPrefixAsync("busy", "count/").GetAsyncEnumerator();
        await watch.MoveNextAsync();
        var watching = WatchAsync();
        var counting = Task.WhenAll(Enumerable.Range(0, 6).Select(CountAsync));

        var parents = await Client.UntilAsync("busy", static one => one.ShardCount == 4);
        await Client.WaitForSplitAsync("busy");
        Assert.Contains("has 12 shards", await Client.RunAsync("keyspace split busy --shards 12 --yes"), StringComparison.Ordinal);

        // That takes longer than the life of the locks.
        var children = await Client.UntilAsync("busy", static one => one.Split is null);
        await stop.CancelAsync();
        var counts = await counting;
        await watching.WaitAsync(Patience);
        await watch.DisposeAsync();
        Assert.Equal(counts, Enumerable.Range(0, 6).Select(number => versions[$"count/{number}"]));
        Assert.DoesNotContain(held.Select(static one => one.Lost).Append(leader.Lost), static lost => lost.IsCancellationRequested);
        Assert.False(waiter.IsCompleted || rival.IsCompleted);
        Assert.IsAssignableFrom<Applied>(await held[1].PutAsync("{1}/guarded", "yes"));
        await Task.WhenAll(held[0].ReleaseAsync(), leader.ResignAsync(), waiter, rival).WaitAsync(Patience);
        foreach (var key in Enumerable.Range(0, 4).Select(static number => $"guarded/{number}"))
        {
            Assert.IsType<Applied>(await App.PutAsync("busy", key, "present", held[1].Guard));
            var late = await App.PutAsync("busy", key, "former", held[0].Guard);
            Assert.Equal(RejectionReason.FencingTokenStale, Assert.IsType<Rejected>(late).Reason);
        }

        Assert.True((await waiter).Token.Value > held[0].Token.Value);
        await shared.Cluster.WaitForReplicasAsync("children on all silos, and no parent", all =>
            all.Where(one => IsOf(one, children.Group)).DistinctBy(static one => one.Silo).Count() == 4
            && !all.Any(one => IsOf(one, parents.Group)));

        static bool IsOf(ReplicaStatus replica, string group) => replica.Replica.StartsWith($"{group}/", StringComparison.Ordinal);

        async Task<ulong> CountAsync(int number)
        {
            var (key, session, count) = ($"count/{number}", new ReadSession(), 0UL);
            ReadLevel[] levels = [ReadLevel.Linearizable, ReadLevel.LinearizableFollower, ReadLevel.Session(session)];
            for (var client = App.InSession(session); !stop.IsCancellationRequested; await Task.Delay(10))
            {
                var result = await (number % 2 == 0 ? client.AddAsync("busy", key, 1) : client.TransactAsync("busy", async transaction =>
                {
                    transaction.PutValue(key, await transaction.GetNumberAsync(key) + 1);
                    transaction.Add($"other/{count % 9}", 1);
                }));
                Assert.True(result is Applied, $"{result}");
                Assert.Equal($"{++count}", Served(await client.GetAsync("busy", key, levels[number % 3]))?.ValueText());
                Served(await App.GetAsync("busy", key, number % 2 == 0 ? ReadLevel.Local : ReadLevel.BoundedStaleness(life)));
                Assert.Null((await App.GetManyAsync("busy", [key, "row/0001", "row/0002"])).Rejection);
                Assert.Equal(10, await App.ScanAsync("busy", "row/001").CountAsync());
            }

            await App.DeleteAsync("busy", key);
            return count;
        }

        async Task WatchAsync()
        {
            for (var ended = 0; ended < 6 && await watch.MoveNextAsync(); ended += watch.Current.Events.Count(static e => e.Entry is null))
            {
                Assert.All(watch.Current.Events.Where(static change => change.Entry is not null), change =>
                    Assert.Equal(versions.AddOrUpdate(change.KeyText(), 1, static (_, version) => version + 1), change.Entry!.Version));
            }
        }
    }

    [Theory]
    [InlineData("hashed", "--shards 1", "--shards 3 --from-one")]
    [InlineData("ranges", "--split row/1000", "--split row/2000,row/0500")]
    public async Task Revisions_guards_lives_scans_and_tokens_outlast_it(string name, string before, string after)
    {
        await Client.RunAsync($"keyspace create {name} {before}");
        await Client.FillAsync(name, 2500);
        await UntilAsync("the keyspace in dc2", async () => await App.GetAsync(name, "late") is ReadServed);
        var start = (await App.WatchPrefixAsync(name, "late").FirstAsync()).Token;
        var put = Assert.IsType<Applied>(await App.WriteAsync(name, Do.Put("late", "1") with { Guard = new("boss", 5) }));
        await App.Keyspace(name).PutAsync("lasting", "1", new TimeToLive(TimeSpan.FromHours(1)));
        var (entries, page) = (await App.ScanAsync(name, "row/").ToArrayAsync(), await App.ScanPageAsync(name, default, 10));
        await using var scan = App.ScanAsync(name, "row/").GetAsyncEnumerator();
        await scan.MoveNextAsync();

        Assert.Contains("writes wait for a few", await Client.RunAsync($"keyspace split {name} {after} --yes"), StringComparison.Ordinal);
        foreach (var entry in entries)
        {
            Assert.Equal($"{entry}", $"{scan.Current}");
            Assert.Equal(!ReferenceEquals(entry, entries[^1]), await scan.MoveNextAsync());
        }

        Assert.Equal("row/0008", (await App.ScanPageAsync(name, default, 10, page.Next)).Entries[0].KeyText());
        Assert.Equal(
            RejectionReason.FencingTokenStale,
            Assert.IsType<Rejected>(await App.WriteAsync(name, Do.Put("late", "stale") with { Guard = new("boss", 4) })).Reason);
        Assert.NotNull(await App.Keyspace(name).TryPutAsync("late", "2", put.Revision));
        Assert.False(Served(await App.GetAsync(name, "lasting"))!.Lease.IsNone);
        Assert.Equal(["1", "2"], await ChangesAsync(App.WatchPrefixAsync(name, "late", WatchStart.After(start)), 2));
        Assert.Equal(["2"], await ChangesAsync(App.WatchKeyAsync(name, "late", WatchStart.After(put.Revision)), 1));

        // Applications create their keyspace at each start, and scripts run twice.
        await Client.RunAsync($"keyspace create {name} {before}");
        Assert.DoesNotContain("goes from", await Client.RunAsync($"keyspace split {name} {after}"), StringComparison.Ordinal);

        static Task<string[]> ChangesAsync(IAsyncEnumerable<WatchBatch> batches, int count) => batches.SelectMany(static one => one.Events)
            .Select(static change => change.ValueText()!).Take(count).ToArrayAsync().AsTask().WaitAsync(Patience);
    }

    [Fact]
    public async Task What_cannot_be_split_is_refused_with_its_reason_and_nothing_changes()
    {
        await Client.RunAsync("keyspace create flags --registers");
        await Client.RunAsync("keyspace create single --shards 1");
        await Client.RunAsync("keyspace create consul --shards 1");
        (string Order, ExitCode Code, string Reason)[] refusals =
        [
            ("default --shards 3", ExitCode.Rejected, "multiple"), ("default --shards 0", ExitCode.Rejected, "multiple"),
            ("default --shards 4000000", ExitCode.Rejected, "shards"), ("default --split m", ExitCode.Rejected, "hashed"),
            ("default", ExitCode.WrongUsage, "specify one of"), ("default --shards 4", ExitCode.WrongUsage, "--yes"),
            ("flags --shards 2", ExitCode.Rejected, "registers"), ("single --shards 2 --yes", ExitCode.Rejected, "--from-one"),
            ("consul --shards 2 --from-one --yes", ExitCode.Rejected, "Consul"), ("none --shards 2", ExitCode.Rejected, "no keyspace"),
        ];
        await Assert.AllAsync(refusals, async one =>
            Assert.Contains(one.Reason, await Client.RunAsync($"keyspace split {one.Order}", one.Code), StringComparison.Ordinal));
        Assert.DoesNotContain(
            (await Client.ListKeyspacesAsync())!, static one => one is { Name: "default" or "single" or "consul", Split: not null });
    }

    private static KeyValueEntry? Served(ReadResult result)
    {
        Assert.True(result is ReadServed, $"{result}");
        return ((ReadServed)result).Entry;
    }
}
