using System.Collections.Immutable;
using MultiDc.OrleansStreams.Provider;
using Orleans.Metadata;

namespace MultiDc.OrleansStreams.Tests.Hosting;

/// <summary>Recorded consumer classes whose subscriptions need code that this silo may lack.</summary>
[Trait("Tier", "quick")]
public sealed class ImplicitMatchTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    [Theory]
    [InlineData("namespace:orders", "", "", 1, null)]
    [InlineData("namespace:other", "missing", "", 0, null)]
    [InlineData("namespace:orders", "", "Guid", 0, null)]
    [InlineData("namespace:orders", "missing", "", 0, "audit")]
    [InlineData("ctor:Shop.MissingPredicate,Shop", "", "", 0, "audit")]
    public void Only_missing_code_leaves_a_class_undecided(string pattern, string mapper, string keyType, int matches, string? undecided)
    {
        var binding = new Dictionary<string, string>
        {
            [WellKnownGrainTypeProperties.BindingTypeKey] = WellKnownGrainTypeProperties.StreamBindingTypeValue,
            [WellKnownGrainTypeProperties.StreamBindingPatternKey] = pattern,
            [WellKnownGrainTypeProperties.StreamIdMapperKey] = mapper,
            [WellKnownGrainTypeProperties.LegacyGrainKeyType] = keyType is "" ? "String" : keyType,
        };
        var subscriptions = hosts.Default.GetRequiredKeyedService<DurableStreamProvider>("events").Implicit;

        var found = subscriptions.Find(new("events:orders:ada"), [new(GrainType.Create("audit"), [binding.ToImmutableDictionary()])]);

        Assert.Equal(matches, found.Subscribers.Length);
        Assert.Equal(undecided, found.UndecidedClass);
    }
}
