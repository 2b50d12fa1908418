using Circle = Microsoft.Extensions.Hosting.HostOptions;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>The examples of docs/reference/grain-state.md. Orleans permits this assembly, so the circle comes from another.</summary>
[Trait("Tier", "quick")]
public sealed class StatePageTests : StoredStateTests
{
    [Fact]
    public async Task A_permitted_type_is_no_longer_refused()
    {
        List<object> state = [new Circle(), new Balance { Credit = 5 }];
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(Json, state));
        var permitting = Silo(static silo =>
        {
            silo.AddMultiDcGrainStorageAsDefault();
            #region permit
            silo.Configure<Orleans.Serialization.Configuration.TypeManifestOptions>(options => options.AddAllowedType(typeof(Circle)));
            #endregion
        });
        var read = await RoundTripAsync(permitting, state);
        Assert.IsType<Circle>(read[0]);
        Assert.Equal(5, Assert.IsType<Balance>(read[1]).Credit);
    }

    [Fact]
    public async Task Lenient_checks_store_a_state_that_would_be_refused()
    {
        var lenient = Silo(static silo =>
        {
            #region lenient
            silo.AddMultiDcGrainStorageAsDefault(options => options.StrictStateChecks = false);
            #endregion
        });
        var state = new LimitTests.Hiding<Random>(new(7)) { Name = "Ada" };
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(Json, state));
        Assert.Equal("Ada", (await RoundTripAsync(lenient, state)).Name);
        Assert.Contains("State.hidden", Assert.Single(Log.Of(DifferenceEvent)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_option_selects_the_binary_format()
    {
        var binary = Silo(static silo =>
        {
            #region binary
            silo.AddMultiDcGrainStorageAsDefault(options => options.StateFormat = MultiDc.OrleansProviders.GrainStateFormat.Binary);
            #endregion
        });
        await RoundTripAsync(binary, Preferences.Changed());
        Assert.StartsWith("#orleans1", await StoredAsync(), StringComparison.Ordinal);
    }

    #region state
    public class Balance
    {
        public int Credit { get; set; }
    }
    #endregion
}
