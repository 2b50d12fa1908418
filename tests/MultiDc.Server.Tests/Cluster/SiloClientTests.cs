using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class SiloClientTests(SharedCluster shared)
{
    [Fact]
    public async Task What_a_silo_writes_by_its_own_client_is_read_by_that_of_another_datacenter()
    {
        var (one, other) = (ClientIn("dc1"), ClientIn("dc3"));
        var written = await one.PutAsync("default", "from a silo", "hello", MultiDcTestCluster.Patience);
        Assert.True(written is Applied, $"{written}");
        var read = await other.GetAsync("default", "from a silo", MultiDcTestCluster.Patience);
        Assert.True(read is ReadServed { Entry: { } entry } && entry.ValueText() == "hello", $"{read}");
    }

    private IMultiDcClient ClientIn(string datacenter) =>
        shared.Cluster.Silos.First(silo => silo.Datacenter == new DatacenterId(datacenter)).Services.GetRequiredService<IMultiDcClient>();
}
