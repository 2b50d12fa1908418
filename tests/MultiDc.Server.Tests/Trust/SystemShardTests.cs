using System.Reflection;
using MultiDc.Grains;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Trust;

/// <summary>What an Orleans client that is no silo may ask of a system shard: nothing but how its replicas are.</summary>
[Collection(Cluster.ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class SystemShardTests(Cluster.SharedCluster shared, ITestOutputHelper output)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>What every method of the grain is asked with here. A new method needs a line.</summary>
    private static readonly object[] Requests =
    [
        new OpenSessionRequest(Patience),
        new WriteRequest(new(1), new(1), new PutOperation(RingShard.Key, "rubbish"u8.ToArray()), Patience),
        new WriteManyRequest([new WriteRequest(new(1), new(1), new PutOperation(RingShard.Key, "rubbish"u8.ToArray()), Patience)]),
        new ReadRequest(RingShard.Key, Patience),
        new ReadManyRequest([new ReadRequest(RingShard.Key, Patience)]),
        new StaleReadRequest(RingShard.Key, null, Patience),
        new ReadAtLeastRequest(RingShard.Key, default, Patience),
        new ScanRequest(default, null, 10, Patience),
        new LeaseReadRequest(new(1), Patience),
        new WatchRequest(new(RingShard.Key, false), null, 1024, Patience, TimeSpan.Zero, Patience),
        new DatacenterId("dc1"),
    ];

    [Fact]
    public async Task Every_method_of_a_system_shards_replica_refuses_a_client_but_the_one_that_tells_how_it_is()
    {
        var cluster = shared.Cluster;
        await cluster.WaitForRingAsync(
            "the ring names silos of all datacenters", static ring =>
            ring.Members.Length == 6 && ring.Members.All(static member => member.Protocol > 0));
        foreach (var datacenter in cluster.Options.Datacenters)
        {
            var replica = cluster.Replica(new(ShardId.Ring, new(datacenter)));
            var relay = cluster.Grains.GetGrain<IReplicaRelayGrain>($"{ShardId.Ring}@{datacenter}");
            Assert.Equal("running", (await replica.GetStatusAsync()).State);
            foreach (var method in typeof(IReplicaGrain).GetMethods()
                .Where(static method => method.Name != nameof(IReplicaGrain.GetStatusAsync)))
            {
                output.WriteLine($"{method.Name} of {datacenter}");
                await Assert.ThrowsAsync<UnauthorizedAccessException>(() => CallAsync(replica, method));
                await Assert.ThrowsAsync<UnauthorizedAccessException>(() => CallAsync(relay, method));
            }
        }
    }

    [Fact]
    public async Task A_silo_is_served_there_and_a_client_everywhere_else()
    {
        var cluster = shared.Cluster;
        foreach (var method in typeof(IReplicaGrain).GetMethods())
        {
            await CallAsync(cluster.ReplicaAsSilo($"{ShardId.Ring}@dc1"), method, harmless: true);
            await CallAsync(cluster.Replica(new(new("default", 0), new("dc1"))), method, harmless: true);
        }
    }

    private static Task CallAsync(IReplicaGrain replica, MethodInfo method, bool harmless = false)
    {
        var arguments = method.GetParameters()
            .Select(parameter => Requests.Single(request => request.GetType() == parameter.ParameterType)).ToArray();
        return harmless && arguments is [WriteRequest or WriteManyRequest or DatacenterId] ? Task.CompletedTask
            : (Task)method.Invoke(replica, arguments)!;
    }
}

/// <summary>A system of one datacenter whose silos have no key.</summary>
[Trait("Tier", "cluster")]
public sealed class SystemShardWithoutKeyTests
{
    [Fact]
    public async Task A_client_is_refused_and_the_silos_are_not()
    {
        await using var cluster = await Cluster.BriefCluster.StartAsync(
            new() { Datacenters = ["dc1"], SilosPerDatacenter = 2, ShardCount = 1,
            ConfigureSiloOptions = static options => options.SiloKey = "" });
        await cluster.WaitUntilAllRunAsync();
        var ring = new ReplicaAddress(ShardId.Ring, new("dc1"));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => cluster.Replica(ring).ReadAsync(new(RingShard.Key, TimeSpan.FromSeconds(2))));

        // Anybody could make the credential of a system without a key.
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => cluster.ReplicaAsSilo(ring.ToString()).ReadAsync(new(RingShard.Key, TimeSpan.FromSeconds(2))));
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync("more", 1)));
    }
}
