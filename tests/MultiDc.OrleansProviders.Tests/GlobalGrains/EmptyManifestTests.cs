using System.Collections.Immutable;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>An Orleans client that reloads its manifest while the last silo stops knows no grains afterwards.</summary>
[Trait("Tier", "quick")]
public sealed class EmptyManifestTests : ProviderTests
{
    private static readonly GrainType Cart = GrainType.Create("cart");

    [Fact]
    public void A_client_finds_the_relay_without_a_manifest()
    {
        var client = OrleansClient(static client => client.UseMultiDcClustering().UseMultiDcGlobalGrains());
        Assert.Throws<ArgumentException>(() => client.GetRequiredService<IGrainFactory>().GetGrain<IRelayGrain>(0));

        var target = GrainId.Create("cart", "1");
        var relay = client.GetRequiredService<ClusterDelivery>().RelayFor(target).GrainId;
        Assert.Equal("multidc.relay", relay.Type.ToString());
        Assert.Equal(target.GetUniformHashCode() % 32, relay.GetIntegerKey());
    }

    [Fact]
    public void A_type_stays_global_until_a_silo_says_otherwise()
    {
        var manifests = new Manifests { Current = ManifestWithCart("multidc.global") };
        var types = new GlobalTypes(manifests);
        Assert.True(types.Contains(Cart));
        manifests.Current = ManifestOf(manifests.LocalGrainManifest);
        Assert.True(types.Contains(Cart));
        manifests.Current = ManifestWithCart("other");
        Assert.False(types.Contains(Cart));
    }

    private static ClusterManifest ManifestOf(GrainManifest grains) =>
        new(MajorMinorVersion.Zero, ImmutableDictionary<SiloAddress, GrainManifest>.Empty.Add(Given.Address(1), grains));

    private static ClusterManifest ManifestWithCart(string property)
    {
        var properties = new GrainProperties(ImmutableDictionary.Create<string, string>(StringComparer.Ordinal).Add(property, "1"));
        return ManifestOf(new(ImmutableDictionary<GrainType, GrainProperties>.Empty.Add(Cart, properties), []));
    }

    private sealed class Manifests : IClusterManifestProvider
    {
        public required ClusterManifest Current { get; set; }

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public GrainManifest LocalGrainManifest { get; } = new([], []);
    }
}
