using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Suspicion;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>This needs its own cluster, because a silo that was degraded gets no leaders for half a minute.</summary>
[Trait("Tier", "cluster")]
public sealed class DegradedSiloTests
{
    [Fact]
    public async Task A_silo_of_a_stretched_cluster_whose_disk_hangs_hands_over_its_idle_shards_too()
    {
        await using var cluster = await BriefCluster.StartAsync(new()
        {
            SilosPerDatacenter = 1,
            ShardCount = 4,
            ConfigureSiloOptions = static options =>
            {
                options.AvoidDegradedSilos = true;
                options.QuiesceAfterTicks = 200;
                options.PreferredLeaderDatacenters.Add("dc1");
            },
        });
        var sick = cluster.Silo("dc1/silo-1");
        await cluster.WaitForReplicasAsync("dc1 leads", all => all.All(replica => replica.Leader == sick.Datacenter));

        // Long enough for the shards to become idle.
        await Task.Delay(TimeSpan.FromSeconds(12));
        using var hold = sick.Disk.HoldFlushes();
        Assert.IsType<Applied>(await cluster.ClientIn("dc2").PutAsync("default", "key", "value", MultiDcTestCluster.Patience));
        await cluster.WaitAsync(
            "all shards are handed over",
            () => Task.FromResult(Enumerable.Range(0, 4).Count(shard => cluster.Log.Lines.Any(line =>
                line.Contains($"default/{shard}@dc1 hands the leadership over", StringComparison.Ordinal)))),
            static count => count == 4, static count => $"{count} shards");

        var neighbor = cluster.Silo("dc3/silo-1").Services.GetRequiredService<HealthMonitor>();
        var verdicts = await cluster.WaitAsync(
            "dc3 knows the verdict", () => Task.FromResult(neighbor.Verdicts), static all => all.Length > 0, static _ => "none");
        Assert.Contains(verdicts, verdict => verdict.Datacenter == sick.Datacenter && verdict.Cause == SlowPart.Disk);
    }
}
