using System.Collections.Immutable;
using System.Net;
using MultiDc.Server.Basics;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Tests.Placement;

/// <summary>A silo's metadata can arrive well after the silo has joined.</summary>
public sealed class SiloTopologyTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId[] Configured = [East, new("west")];

    [Theory]
    [InlineData("east/silo-1", SiloStatus.Active, true)]
    [InlineData("node1", SiloStatus.Active, true)]
    [InlineData("node1", SiloStatus.ShuttingDown, true)]
    [InlineData("shop/pod-1", SiloStatus.Active, true)]
    [InlineData("west/silo-1", SiloStatus.Active, false)]
    [InlineData("node1", SiloStatus.Dead, false)]
    public void A_running_silo_without_metadata_may_be_anywhere_unless_its_name_tells(string name, SiloStatus status, bool expected)
    {
        var cluster = new OneSilo(name, status);
        Assert.Equal(expected, new SiloTopology(cluster, cluster).MayHaveSiloIn(East, Configured));
    }

    [Theory]
    [InlineData("east", true)]
    [InlineData("west", false)]
    [InlineData("north", false)]
    public void Metadata_decides_as_soon_as_it_arrives(string datacenter, bool expected)
    {
        var cluster = new OneSilo("node1", SiloStatus.Active);
        var topology = new SiloTopology(cluster, cluster);
        Assert.True(topology.MayHaveSiloIn(East, Configured));

        cluster.Tag(datacenter);

        Assert.Equal(expected, topology.MayHaveSiloIn(East, Configured));
    }

    private sealed class OneSilo(string name, SiloStatus status) : IClusterMembershipService, ISiloMetadataCache
    {
        private static readonly SiloAddress Address = SiloAddress.New(IPAddress.Loopback, 11111, 1);
        private readonly SiloMetadata metadata = new();

        public ClusterMembershipSnapshot CurrentSnapshot { get; } =
            new(ImmutableDictionary<SiloAddress, ClusterMember>.Empty.Add(Address, new(Address, status, name)), new(1));

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        // Orleans has no public way to fill in metadata.
        public void Tag(string datacenter) => typeof(SiloMetadata).GetProperty(nameof(SiloMetadata.Metadata))!
            .SetValue(metadata, metadata.Metadata.Add(DatacenterId.SiloMetadataKey, datacenter));

        public SiloMetadata GetSiloMetadata(SiloAddress siloAddress) => metadata;

        public ValueTask Refresh(MembershipVersion minimumVersion, CancellationToken cancellationToken) => ValueTask.CompletedTask;

        public Task<bool> TryKill(SiloAddress siloAddress) => throw new NotSupportedException();
    }
}
