using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

[Trait("Tier", "quick")]
public sealed class BinaryFormatTests : StoredStateTests
{
    [Fact]
    [Trait("Check", "true")]
    public async Task The_format_matches_its_golden_file()
    {
        await RoundTripAsync(Binary, Preferences.Changed());
        Assert.Equal(Golden("state-binary-1.txt"), Convert.ToHexString(await StoredBytesAsync()));
    }

    [Fact]
    public async Task Either_setting_reads_what_the_other_wrote()
    {
        await RoundTripAsync(Binary, Preferences.Changed());
        Assert.StartsWith("#orleans1", await StoredAsync(), StringComparison.Ordinal);
        Assert.Equivalent(Preferences.Changed(), await ReadAsync<Preferences>(Json), strict: true);

        await RoundTripAsync(Json, Preferences.Changed());
        Assert.Equivalent(Preferences.Changed(), await ReadAsync<Preferences>(Binary), strict: true);
    }

    [Fact]
    public async Task An_application_with_its_own_serializer_can_turn_it_on_and_off()
    {
        var off = SiloWith(static options => options.GrainStorageSerializer = new PlainJson());
        var on = SiloWith(static options =>
        {
            options.GrainStorageSerializer = new PlainJson();
            options.StateFormat = GrainStateFormat.Binary;
        });
        await RoundTripAsync(off, new Preferences { Name = "before" });
        Assert.Equal("before", (await ReadAsync<Preferences>(on)).Name);

        await RoundTripAsync(on, new Preferences { Name = "after" });
        Assert.StartsWith("#orleans1", await StoredAsync(), StringComparison.Ordinal);
        Assert.Equal("after", (await ReadAsync<Preferences>(off)).Name);
    }

    [Fact]
    public async Task Orleans_serializer_fails_instead_of_reading_an_empty_state()
    {
        await RoundTripAsync(Binary, Preferences.Changed());
        var stored = new BinaryData(await StoredBytesAsync());
        Assert.Throws<JsonReaderException>(() => OfOrleans.Deserialize<Preferences>(stored));
    }

    [Fact]
    public async Task Members_are_found_by_id_after_the_class_and_its_members_are_renamed()
    {
        await RoundTripAsync(Binary, new Preferences { Name = "Ada" });
        Assert.Equal("Ada", (await ReadAsync<Renamed>(Binary)).Nickname);
    }

    [Fact]
    public async Task A_state_with_a_property_that_has_no_id_is_stored_as_JSON_with_one_warning()
    {
        Assert.Equal(1, (await RoundTripAsync(Binary, new Renamed { Forgotten = 1 })).Forgotten);
        Assert.Equal(2, (await RoundTripAsync(Binary, new Renamed { Forgotten = 2 })).Forgotten);
        Assert.Contains("State.Forgotten", Assert.Single(Log.Of(NotBinaryEvent)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Callbacks_and_initializers_still_run()
    {
        Assert.Equal(1, (await RoundTripAsync(Binary, new WithCallback<int>())).Loads);
        Assert.True((await RoundTripAsync(Binary, new Locked("Ada"))).HasGate());
    }

    [Fact]
    public async Task A_converter_that_encrypts_is_not_bypassed()
    {
        Assert.Equal("secret", (await RoundTripAsync(Binary, new Confidential { Pin = "secret" })).Pin);
        Assert.DoesNotContain("secret", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_constructor_connects_stays_connected()
    {
        var read = await RoundTripAsync(Binary, new Viewing { Items = { 1 } });
        Assert.Equal(1, read.CountInView());
    }

    [Fact]
    public async Task A_long_chain_is_refused_instead_of_overflowing_the_stack()
    {
        var chain = Enumerable.Range(0, 100_000).Aggregate(new Link(null), static (next, _) => new(next));
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(Binary, chain));
        Assert.Contains("nested too deeply", refusal.Message, StringComparison.Ordinal);
    }

#pragma warning disable ORLEANS0004 // These classes have members without [Id] on purpose.
    [GenerateSerializer]
    internal sealed class Link(Link? next)
    {
        [Id(0)]
        public Link? Next { get; } = next;
    }

    [GenerateSerializer]
    internal sealed class Viewing
    {
        private readonly System.Collections.ObjectModel.ReadOnlyCollection<int> view;

        public Viewing() => view = Items.AsReadOnly();

        [Id(0)]
        public List<int> Items { get; } = [];

        public int CountInView() => view.Count;
    }

    [GenerateSerializer]
    internal sealed class Renamed
    {
        [Id(1)]
        public string? Nickname { get; set; }

        public int Forgotten { get; set; }
    }

    [GenerateSerializer]
    internal sealed class Locked(string name)
    {
        private readonly object gate = new();

        [Id(0)]
        public string Name { get; } = name;

        public bool HasGate() => gate is not null;
    }
}
