using System.Diagnostics.Metrics;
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
        long probes = 0, fallbacks = 0;
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<long>((_, value, _, isProbe) =>
            Interlocked.Add(ref isProbe is true ? ref probes : ref fallbacks, value));
        foreach (var metrics in cluster.Silos.Select(static silo => silo.Services.GetRequiredService<ReplicaMetrics>()))
        {
            listener.EnableMeasurementEvents(metrics.ProbesSent, true);
            listener.EnableMeasurementEvents(metrics.ProbeFallbacks, false);
        }

        // Each read asks one question. Probes that fail would make as many fallbacks, and only a few empty ones would follow.
        await cluster.WaitAsync(
            "probes confirm most reads",
            async () =>
            {
                (probes, fallbacks) = (0, 0);
                for (var i = 0; i < 64; i++)
                {
                    Assert.IsType<ReadServed>(await cluster.Client.GetAsync("default", $"probed {i}", MultiDcTestCluster.Patience));
                }

                return (Probes: Interlocked.Read(ref probes), Fallbacks: Interlocked.Read(ref fallbacks));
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
