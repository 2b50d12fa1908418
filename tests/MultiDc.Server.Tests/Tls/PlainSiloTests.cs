using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Tls;

/// <summary>A client with TLS, and silos without.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class PlainSiloTests(SharedCluster shared)
{
    [Fact]
    public async Task The_client_is_told_that_TLS_may_be_off_there()
    {
        using var certificates = new TestCertificates("own");
        await using var client = new TlsClient(shared.Cluster, tls => certificates.Configure(tls, certificates.OfClient("ann")));
        await Poll.UntilAsync(
            "the trouble",
            () => Task.FromResult(client.Link.Trouble),
            static trouble => trouble?.Contains("perhaps TLS is off there (MultiDc:Tls)", StringComparison.Ordinal) == true,
            static trouble => trouble ?? "none yet",
            MultiDcTestCluster.Patience);
    }
}
