using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Founding;

public sealed class ReplicaOpenerTests
{
    // Otherwise the silo to which the replica goes would wait for this one for ever.
    [Fact]
    public async Task A_silo_that_the_ring_s_replica_leaves_before_it_is_founded_does_not_stand_for_it_any_more()
    {
        var rivals = new FoundingRivals(
            static () => Task.FromResult<IReadOnlyList<Rival>>([new("a/gone", Silos.There, IsDead: true)]),
            static _ => Task.FromResult<RingClaim?>(null), "a/here");
        Assert.StartsWith("silo a/gone does not answer", await rivals.FindAsync());
        Assert.True(rivals.IsStanding);

        var (world, silos, time) = (new FoundingWorld(1) { Rivals = rivals }, new Silos(), new FakeTimeProvider());
        var (store, links) = (world.Current[new("a")], world.LinksOf("a"));
        using var activation = new ReplicaActivation(
            FoundingWorld.Replica("a"), static () => { }, new RingView(Options.Create(new MultiDcOptions { Datacenter = "a" })),
            new DatacenterSiloChooser(silos, silos), silos, silos, silos, links, time, NullLogger<ReplicaActivation>.Instance);
        var opening = new ReplicaOpener(
            activation, world.Founder(new("a"), store), new SharedStore(store, silos, silos, silos, links), null!, time).OpenAsync();
        while (!opening.IsCompleted)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        Assert.Null(await opening);
        Assert.Equal("it belongs on another silo", activation.Detail);
        Assert.False(rivals.IsStanding);
    }

    [Fact]
    public async Task A_silo_that_has_missed_a_split_erases_the_old_shard_before_it_fills_a_new_one()
    {
        var (world, silos, time) = (new FoundingWorld(1), new Silos(), new FakeTimeProvider());
        var (datacenter, store, links) = (world.Datacenters[0], world.Current[new("a")], world.LinksOf("a"));
        var records = new ReplicaRecords(store);
        var parents = new KeyspaceDescriptor("orders", 1, [datacenter]);
        var ring = RingSnapshot.Empty.WithKeyspace(parents);
        ring = ring.WithSplitBegun(parents, parents.WithShards(new() { ShardCount = 2 }) with { FirstIndex = 100 });
        ring = ring.WithSwitched(ring.Keyspaces[0]);
        ring = ring.WithSplitEnded(ring.Keyspaces[0]);
        var view = new RingView(Options.Create(new MultiDcOptions { Datacenter = "a" }));
        view.Learn(ring);
        var parent = new ReplicaAddress(parents.ShardAt(0), datacenter);
        var child = new ReplicaAddress(ring.Keyspaces[0].ShardAt(0), datacenter);
        var descriptor = new ShardDescriptor(HashRange.Full, [datacenter], []) { IsChild = true, FirstIndex = 100 };
        await (await store.OpenAsync(new($"{parent}"), new(descriptor.Members.Configuration)))!.DisposeAsync();
        await records.SetFoundedAsync(child, descriptor);
        using var activation = new ReplicaActivation(
            child, static () => { }, view, new DatacenterSiloChooser(silos, silos), silos, silos, silos, links, time,
            NullLogger<ReplicaActivation>.Instance);
        var drops = new DroppedReplicas(store, records, new(store, records), view, NullLogger<DroppedReplicas>.Instance);

        var opened = await new ReplicaOpener(
            activation, world.Founder(datacenter, store), new SharedStore(store, silos, silos, silos, links), drops, time).OpenAsync();

        await Assert.IsType<Opened>(opened).Storage.DisposeAsync();
        Assert.True(await records.IsErasedAsync(parent));
    }

    /// <summary>Two silos. The replica belongs on the other one.</summary>
    private sealed class Silos : ISiloTopology, IReplicaLocator, ISiloStores, ILocalSiloDetails
    {
        public static readonly SiloAddress There = SiloAddress.New(IPAddress.Loopback, 2, 1);

        public long View => 1;

        public string Name => "a/here";

        public string ClusterId => "test";

        public string DnsHostName => "localhost";

        public SiloAddress SiloAddress { get; } = SiloAddress.New(IPAddress.Loopback, 1, 1);

        public SiloAddress GatewayAddress => SiloAddress;

        public IReadOnlyList<SiloPlace> SilosOf(DatacenterId datacenter) =>
            [new(SiloAddress, Name, datacenter, 1), new(There, "a/there", datacenter, 1)];

        public string Describe() => "a/here, a/there";

        public Task<(IReadOnlyList<SiloPlace> Silos, ReplicaHolding Holding)> HoldersAsync(
            IReadOnlyList<SiloPlace> silos, string replica) =>
            Task.FromResult<(IReadOnlyList<SiloPlace>, ReplicaHolding)>(
                ([.. silos.Where(static silo => silo.Address.Equals(There))], ReplicaHolding.Founding));

        public Task<string[]?> GetLeavingAsync(IReadOnlyList<SiloPlace> silos) => Task.FromResult<string[]?>(null);

        public Task ForgetPlaceAsync(IReadOnlyList<SiloPlace> silos, string key) => Task.CompletedTask;

        public Task<IReadOnlyList<Guid?>> GetStoresAsync(IReadOnlyList<SiloPlace> silos) =>
            Task.FromResult<IReadOnlyList<Guid?>>([.. silos.Select(static _ => (Guid?)null)]);

        public Task ReleaseAsync(IReadOnlyList<SiloPlace> silos, ReplicaAddress replica) => throw new NotSupportedException();

        public Task<bool> MayHaveAsync(IReadOnlyList<SiloPlace> silos, Guid storeId, string asking) => throw new NotSupportedException();

        public Task<RingSnapshot?> GetNewestRingAsync(IReadOnlyList<SiloPlace> silos) => throw new NotSupportedException();

        public Task<IReadOnlyList<RingSnapshot?>> GetRingsAsync(IReadOnlyList<SiloPlace> silos) => throw new NotSupportedException();

        public Task<bool> GiveUpRivalAsync(IReadOnlyList<SiloPlace> silos, string lost) => throw new NotSupportedException();
    }
}
