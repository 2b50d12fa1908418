using System.Diagnostics;
using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Cluster;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class StaleReadTests(SharedCluster shared, ITestOutputHelper output)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(300);

    [Fact]
    [Trait("Tier", "cluster")]
    public async Task Each_datacenters_own_replica_serves_what_was_acknowledged_as_long_ago_as_the_bound()
    {
        var cluster = shared.Cluster;
        var served = new HashSet<DatacenterId>();
        var begunAt = Stopwatch.GetTimestamp();
        for (var i = 0; i < 30 || (served.Count < 3 && Stopwatch.GetElapsedTime(begunAt) < MultiDcTestCluster.Patience); i++)
        {
            Assert.IsType<Applied>(await cluster.Client.PutAsync("default", "stale/all", $"{i}"));
            var acknowledged = Stopwatch.GetTimestamp();
            foreach (var (datacenter, client) in cluster.Clients)
            {
                // Whatever is read with this bound includes the write. At first it is so short that replicas must ask again every time, and some may
                // fail to prove it; later they have time.
                await Task.Delay(TimeSpan.FromMilliseconds(5 * (i + 1)));
                var bound = Stopwatch.GetElapsedTime(acknowledged);
                if (await client.GetAsync("default", "stale/all", ReadLevel.BoundedStaleness(bound), TimeSpan.FromSeconds(2)) is not ReadServed read)
                {
                    output.WriteLine($"{datacenter}: not within {bound}");
                    continue;
                }

                Assert.True(read.Staleness <= bound, $"{read.Staleness} where {bound} was asked for");
                Assert.Equal($"{i}", read.Entry!.ValueText());
                if (read.Datacenter == datacenter)
                {
                    served.Add(datacenter);
                }
            }
        }

        Assert.Equal(cluster.Options.Datacenters.Order(), served.Select(static d => d.Value).Order());
    }

    [Fact]
    public async Task A_follower_that_is_cut_off_serves_what_it_has_and_tells_no_age_that_is_not_true()
    {
        var cluster = shared.Cluster;
        const string Key = "stale/cut off";
        var key = Encoding.UTF8.GetBytes(Key);
        var shard = cluster.ShardOf(Key);
        Assert.IsType<Applied>(await cluster.Client.PutAsync("default", Key, "old"));
        var leader = (await cluster.LeaderOfAsync(shard)).Leader;
        var follower = cluster.Options.Datacenters.Select(name => new ReplicaAddress(shard, new(name))).First(r => r.Datacenter != leader);
        var cutOff = cluster.Replica(follower);

        // A replica knows no age of its state until somebody has asked for one. And another test may have had it prove one just before the
        // write.
        await cluster.WaitAsync(
            "the follower has the old value, and an age", () => cutOff.ReadStaleAsync(new(key, Hour, MultiDcTestCluster.Patience)),
            static result => result is ReadServed { Entry: { } entry } && entry.ValueText() == "old", static result => result.ToString());

        foreach (var other in cluster.Options.Datacenters.Select(static d => new DatacenterId(d)).Where(d => d != follower.Datacenter))
        {
            cluster.Raft.Cut(follower.Datacenter, other);
        }

        long acknowledged;
        try
        {
            var client = cluster.Clients.First(c => c.Key != follower.Datacenter).Value;
            Assert.IsType<Applied>(await client.PutAsync("default", Key, "new", MultiDcTestCluster.Patience));
            acknowledged = Stopwatch.GetTimestamp();
            for (var i = 0; i < 5; i++)
            {
                var since = Stopwatch.GetElapsedTime(acknowledged);
                var local = await ServedAsync(null);
                Assert.Equal("old", local.Entry!.ValueText());
                Assert.True(local.Staleness >= since, $"{local.Staleness} after {since}");

                // Not the leader's fault if the replica has no time at all.
                Assert.Equal(RejectionReason.Unavailable, Assert.IsType<ReadRejected>(await cutOff.ReadStaleAsync(new(key, null, TimeSpan.Zero))).Reason);
                var bounded = await ServedAsync(Hour);
                Assert.Equal("old", bounded.Entry!.ValueText());
                Assert.True(bounded.Staleness >= since, $"{bounded.Staleness} after {since}");

                var refused = await cluster.WaitAsync(
                    "it says in time that it is too old",
                    async () => Assert.IsType<ReadRejected>(await cutOff.ReadStaleAsync(new(key, TimeSpan.FromMilliseconds(1), Short))),
                    static refused => refused.Reason == RejectionReason.TooStale,
                    static refused => refused.ToString());
                output.WriteLine($"{follower}: {local.Staleness} old; {refused.Detail}");
            }
        }
        finally
        {
            cluster.Raft.Heal();
        }

        var after = await cluster.WaitAsync(
            "the follower has caught up",
            () => cutOff.ReadStaleAsync(new(key, Stopwatch.GetElapsedTime(acknowledged), Short)),
            static result => result is ReadServed,
            static result => result.ToString());
        Assert.Equal("new", Assert.IsType<ReadServed>(after).Entry!.ValueText());
        await cluster.WaitUntilAllRunAsync();

        // A replica that stood still for as long as it may take has not read in time.
        async Task<ReadServed> ServedAsync(TimeSpan? bound) => (ReadServed)await cluster.WaitAsync(
            "it reads in time",
            () => cutOff.ReadStaleAsync(new(key, bound, Short)),
            static result => result is ReadServed,
            static result => result.ToString());
    }
}
