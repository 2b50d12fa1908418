using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Testing.Cluster;
using Orleans.Runtime;
using Xunit.Abstractions;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class PlacementTests(SharedCluster shared, ITestOutputHelper output)
{
    private MultiDcTestCluster Cluster => shared.Cluster;

    [Fact]
    public async Task Every_replica_and_ring_grain_lives_in_its_own_datacenter()
    {
        // An activation that ends because it belongs elsewhere may still be counted for a while, and a silo that is late may not be.
        var ringReplicas = Cluster.Options.Datacenters.Select(static d => $"multidc.ring/0@{d}");
        string[] expected = [.. Cluster.DefaultReplicas.Select(static r => r.ToString()).Concat(ringReplicas).Order()];
        var statistics = await Cluster.WaitAsync(
            "every replica and ring grain is there once",
            () => Cluster.Grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics(),
            all => KeysOf(all, "replica").Where(IsOfEveryCluster).SequenceEqual(expected)
                && KeysOf(all, "ring").SequenceEqual(Cluster.Options.Datacenters),
            static all => string.Join(", ", KeysOf(all, "replica").Concat(KeysOf(all, "ring"))));
        var datacenterOf = Cluster.Silos.ToDictionary(static silo => silo.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress, static silo => silo.Datacenter);
        var grains = statistics.Select(s => (Type: s.GrainId.Type.ToString()!, Key: s.GrainId.Key.ToString()!, Silo: datacenterOf[s.SiloAddress])).ToArray();
        var replicas = grains.Where(static g => g.Type == "replica" && g.Key != "default/99@dc1").ToArray();
        var rings = grains.Where(static g => g.Type == "ring").ToArray();
        output.WriteLine($"{replicas.Length} replicas, {rings.Length} ring grains; grain types: {string.Join(", ", grains.Select(static g => g.Type).Distinct())}");
        foreach (var datacenter in Cluster.Options.Datacenters)
        {
            output.WriteLine($"{datacenter}: {replicas.Concat(rings).Count(g => g.Silo.Value == datacenter)} grains");
        }

        Assert.All(replicas.Concat(rings), static g => Assert.Equal(g.Silo.Value, g.Key[(g.Key.LastIndexOf('@') + 1)..]));

        // Other tests create keyspaces.
        static bool IsOfEveryCluster(string key) =>
            key != "default/99@dc1"
            && (key.StartsWith("multidc.", StringComparison.Ordinal) || key.StartsWith("default/", StringComparison.Ordinal));

        static IEnumerable<string> KeysOf(DetailedGrainStatistic[] all, string type) =>
            all.Where(s => s.GrainId.Type.ToString() == type).Select(static s => s.GrainId.Key.ToString()!).Order();
    }

    [Fact]
    public async Task Replicas_are_on_the_silo_that_the_ring_gives_them_and_both_silos_of_a_datacenter_have_some()
    {
        var ring = await Cluster.WaitForRingAsync("six members", static ring => ring.Members.Length == 6);
        var all = await Cluster.WaitUntilAllRunAsync();
        var statuses = all.Where(static s => s.Replica.StartsWith("default/", StringComparison.Ordinal)).ToArray();
        foreach (var silo in statuses.GroupBy(static s => s.Silo).OrderBy(static g => g.Key))
        {
            output.WriteLine($"{silo.Key}: {string.Join(" ", silo.Select(static s => s.Replica))}");
        }

        Assert.Equal(48, statuses.Length);
        Assert.Equal(Cluster.Silos.Select(static s => s.Name), statuses.Select(static s => s.Silo).Distinct().Order());
        Assert.All(statuses, status =>
        {
            Assert.True(ReplicaAddress.TryParse(status.Replica, out var replica));
            Assert.Equal(ring.SiloOf(replica), status.Silo);
        });
    }

    [Fact]
    public async Task A_replica_in_an_unknown_datacenter_is_refused_with_the_datacenter_the_metadata_key_and_the_silos()
    {
        var refusal = await Assert.ThrowsAnyAsync<OrleansException>(() => Cluster.Grains.GetGrain<IReplicaGrain>("default/0@nowhere").GetStatusAsync());
        output.WriteLine(refusal.Message);
        Assert.Contains("No silo of this cluster is in datacenter 'nowhere', where grain 'default/0@nowhere' must run", refusal.Message);
        Assert.Contains($"'{DatacenterId.SiloMetadataKey}'", refusal.Message);
        Assert.All(Cluster.Silos, silo => Assert.Contains($"{silo.Name} in '{silo.Datacenter}'", refusal.Message));
    }

    [Fact]
    public async Task A_made_up_replica_of_a_known_datacenter_never_votes()
    {
        var status = await Cluster.WaitAsync(
            "a sentence about the shard",
            async () =>
            {
                var status = await Cluster.Grains.GetGrain<IReplicaGrain>("default/99@dc1").GetStatusAsync();
                Assert.Equal("founding", status.State);
                return status;
            },
            static status => status.Detail.Contains("keyspace 'default' has 16 shards", StringComparison.Ordinal),
            Describe);
        output.WriteLine(Describe(status));
    }
}
