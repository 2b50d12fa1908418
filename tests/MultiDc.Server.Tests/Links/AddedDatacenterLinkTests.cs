using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Control;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Server.Tests.Trust;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Links;

/// <summary>Connections of a silo to datacenters that are not in its options.</summary>
[Trait("Tier", "cluster")]
public sealed class AddedDatacenterLinkTests : IAsyncLifetime
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId West = new("west");

    private readonly LinkMetrics metrics = new(null);
    private readonly TcpListener silent = new(IPAddress.Loopback, 0);
    private DatacenterLinks links = null!;

    private string Gateway => silent.LocalEndpoint.ToString()!;

    public Task InitializeAsync()
    {
        silent.Start();
        links = Open("east");
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await links.DisposeAsync();
        silent.Dispose();
        metrics.Dispose();
    }

    [Fact]
    public async Task A_datacenter_is_added_and_removed_and_who_follows_is_told()
    {
        var seen = new List<string>();
        links.DatacentersChanged += () => seen.Add(string.Join(',', links.Datacenters));
        Assert.False(links.TryGetLink(West, out _));
        Assert.True(links.TryAdd(new() { Name = "west", Gateways = [Gateway] }));
        Assert.True(links.TryGetLink(West, out var link));
        Assert.Equal([Gateway], link.Gateways);
        Assert.False(links.TryAdd(new() { Name = "west", Gateways = [Gateway], OrleansClusterId = "other" }));
        Assert.True(links.TryGetLink(West, out var same) && same == link);
        Assert.True(await links.RemoveAsync(West));
        Assert.False(links.TryGetLink(West, out _));
        Assert.False(await links.RemoveAsync(West));
        Assert.Equal(["east,west", "east"], seen);
    }

    [Fact]
    public async Task Those_of_the_options_stay_and_only_they_have_the_ring()
    {
        Assert.False(links.TryAdd(new() { Name = "east", Gateways = [Gateway] }));
        Assert.False(await links.RemoveAsync(East));
        Assert.True(links.TryGetLink(East, out _));
        Assert.True(links.TryAdd(new() { Name = "west", Gateways = [Gateway] }));
        Assert.Equal([East], links.FoundingDatacenters);
        Assert.Equal([new ReplicaPlace(East)], ((IDatacenterLinks)links).RingPlaces);
    }

    [Fact]
    public async Task A_silo_follows_the_ring_and_after_a_restart_the_last_one_in_its_store()
    {
        using var stored = new StoredRing(new MemoryReplicaStore(MultiDcTestCluster.NewDisk()));
        var policies = new RingView(Options.Create(new MultiDcOptions()), stored);
        var ring = RingSnapshot.Empty.WithDatacenter(new(West, [Gateway])).WithDatacenter(new(East, [Gateway]));
        await stored.KeepAsync(ring);
        using var follower = new DatacenterFollower(links, policies, NullLogger<DatacenterFollower>.Instance);
        await follower.StartingAsync(default);
        Assert.Equal([East, West], links.Datacenters);
        links.TryGetLink(West, out var first);

        // The silo knows no ring yet, so nothing was removed.
        await follower.StartAsync(default);
        policies.Learn(ring = ring.WithDatacenter(new(new("north"), [Gateway])));
        await UntilAsync(() => links.Datacenters.Count == 3);
        Assert.True(links.TryGetLink(West, out var same) && same == first);

        // It was removed and added again between two looks at the ring.
        policies.Learn(ring = ring.WithoutDatacenter(West).WithDatacenter(new(West, [Gateway], "other")));
        await UntilAsync(() => links.TryGetLink(West, out var other) && other != first);
        policies.Learn(ring.WithoutDatacenter(West).WithoutDatacenter(new("north")).WithoutDatacenter(East));
        await UntilAsync(() => links.Datacenters.Count == 1);
        Assert.Equal([East], links.Datacenters);
        await follower.StopAsync(default);
    }

    [Fact]
    public async Task A_silo_that_was_down_when_the_last_added_datacenter_was_removed_forgets_it_too()
    {
        using var stored = new StoredRing(new MemoryReplicaStore(MultiDcTestCluster.NewDisk()));
        var policies = new RingView(Options.Create(new MultiDcOptions()), stored);
        var ring = RingSnapshot.Empty.WithDatacenter(new(West, [Gateway]));
        await stored.KeepAsync(ring);
        using var follower = new DatacenterFollower(links, policies, NullLogger<DatacenterFollower>.Instance);
        await follower.StartingAsync(default);
        await follower.StartAsync(default);
        Assert.Equal([East, West], links.Datacenters);
        policies.Learn(ring.WithoutDatacenter(West));
        await UntilAsync(() => links.Datacenters.Count == 1);
        await follower.StopAsync(default);
    }

    [Fact]
    public async Task A_datacenter_that_does_not_answer_is_not_fit_to_be_added()
    {
        var problem = await CheckOf(links, TimeSpan.Zero).FindProblemAsync(new(West, [Gateway]));
        Assert.StartsWith($"no silo of datacenter 'west' answers at {Gateway}", problem);
    }

    [Fact]
    public async Task A_datacenter_of_another_system_or_with_another_configuration_is_not_fit_either()
    {
        await using var far = await FarCluster.StartAsync(silos: 1);
        var datacenter = new RingDatacenter(West, [far.Gateways[0].Address], FarCluster.Id, FarCluster.Id);
        Assert.Contains(
            "it belongs to system 'far', and MultiDc:ClusterId is 'growing' here",
            await CheckOf(links, MultiDcTestCluster.Patience).FindProblemAsync(datacenter));
        await using var same = Open("east", FarCluster.Id);
        Assert.Contains(
            "do not know east, west. List all datacenters",
            await CheckOf(same, MultiDcTestCluster.Patience).FindProblemAsync(datacenter));
    }

    private static NewcomerCheck CheckOf(DatacenterLinks links, TimeSpan patience) =>
        new(links, TestGate.Open, TimeProvider.System) { Patience = patience };

    private DatacenterLinks Open(string datacenter, string clusterId = "growing") => new(
        new() { ClusterId = clusterId, Datacenter = datacenter, Datacenters = [new() { Name = datacenter, Gateways = [Gateway] }] },
        null, TimeProvider.System, metrics, NullLoggerFactory.Instance);

    private static Task UntilAsync(Func<bool> holds) => Poll.UntilAsync(
        "the connections", () => Task.FromResult(holds()), static held => held, static _ => "not yet", MultiDcTestCluster.Patience);
}
