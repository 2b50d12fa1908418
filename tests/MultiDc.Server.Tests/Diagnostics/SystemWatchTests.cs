using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Tests.Cluster;

namespace MultiDc.Server.Tests.Diagnostics;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class SystemWatchTests(SharedCluster shared)
{
    /// <summary>Any silo of the cluster can be asked about each of its datacenters.</summary>
    [Fact]
    public async Task In_one_cluster_with_three_datacenters_each_is_seen_as_it_is()
    {
        var watch = shared.Cluster.Silos[0].Services.GetRequiredService<SystemWatch>();
        watch.Start();
        Assert.True(watch.TryEnter());
        try
        {
            // Other tests have keyspaces in two datacenters, so the verdict is no.
            var seen = await shared.Cluster.WaitAsync(
                "two silos in each datacenter",
                () => Task.FromResult(watch.Current?.Overview),
                static overview => overview?.Datacenters.All(static datacenter => datacenter.Silos.Length == 2) == true,
                static overview => string.Join("; ", overview?.Reasons ?? ["nothing is known"]));
            Assert.Equal(["dc1", "dc2", "dc3"], seen!.Datacenters.Select(static datacenter => datacenter.Name));
            Assert.All(seen.Datacenters, static datacenter =>
            {
                Assert.Equal(2, datacenter.Silos.Length);
                Assert.All(datacenter.Silos, silo => Assert.StartsWith(datacenter.Name, silo.Name, StringComparison.Ordinal));
            });
        }
        finally
        {
            watch.Leave();
        }
    }
}
