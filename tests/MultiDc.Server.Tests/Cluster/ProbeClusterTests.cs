using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Server.Basics;
using MultiDc.Testing.Cluster;
using MultiDc.TestingHost;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Probes between real silos, of which each datacenter has two.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class ProbeClusterTests(SharedCluster shared)
{
    [Fact]
    public async Task Probes_reach_the_silos_of_the_followers_and_confirm_reads()
    {
        var cluster = shared.Cluster;
        var metrics = cluster.Silos.Select(static silo => silo.Services.GetRequiredService<ReplicaMetrics>()).ToArray();
        using var probes = new MeterReadings([.. metrics.Select(static one => one.ProbesSent)]);
        using var fallbacks = new MeterReadings([.. metrics.Select(static one => one.ProbeFallbacks)]);

        // Each read asks one question. Probes that fail would make as many fallbacks, and only a few empty ones would follow.
        await cluster.WaitAsync(
            "probes confirm most reads",
            async () =>
            {
                probes.Clear();
                fallbacks.Clear();
                for (var i = 0; i < 64; i++)
                {
                    Assert.IsType<ReadServed>(await cluster.Client.GetAsync("default", $"probed {i}", MultiDcTestCluster.Patience));
                }

                return (Probes: probes.Sum, Fallbacks: fallbacks.Sum);
            },
            static counted => counted is { Probes: >= 32, Fallbacks: 0 },
            static counted => counted.ToString());
    }

    [Fact]
    public async Task Only_silos_may_probe()
    {
        var replica = new ReplicaAddress(new("default", 0), new(shared.Cluster.Options.Datacenters[0]));
        var peer = shared.Cluster.Grains.GetGrain<IReplicaPeerGrain>(replica.ToString());
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => peer.ProbeAsync([], default));
    }
}
