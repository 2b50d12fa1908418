using System.Collections.ObjectModel;
using Newtonsoft.Json;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>A write reads its state back into new objects, whose initial values may be objects of the application.</summary>
[Trait("Tier", "quick")]
public sealed class SharedValueTests : ProviderTests
{
    private static readonly Dictionary<string, List<string>> Presets = [];
    private static List<string> defaults = [];

    private readonly IGrainStorage storage;
    private int writes;

    public SharedValueTests() => storage = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault()).Storage();

    [Fact]
    public Task A_static_list_that_was_replaced_is_not_changed() =>
        CheckAsync(static () => new Direct { Tags = ["own"] }, static read => read.Tags);

    [Fact]
    public Task A_static_list_in_a_nested_initializer_is_not_changed() =>
        CheckAsync(static () => new Nested { Inner = new() { Tags = ["own"] } }, static read => read.Inner.Tags);

    [Fact]
    public Task A_static_list_behind_a_wrapper_is_not_changed() =>
        CheckAsync(static () => new Wrapped { Tags = ["own"] }, static read => read.Tags);

    [Fact]
    public async Task A_static_list_is_not_changed_if_a_setter_rejects_null()
    {
        defaults = ["default"];
        Assert.Equal(["default"], (await RoundTripAsync(new Picky())).Tags);
        Assert.Equal(["default"], defaults);
    }

    [Fact]
    public async Task A_static_list_is_not_changed_if_a_setter_rejects_zero()
    {
        defaults = ["default"];
        Assert.Equal(["default"], (await RoundTripAsync(new NonZero())).Tags);
        Assert.Equal(["default"], defaults);
    }

    [Fact]
    public async Task A_static_list_is_not_changed_by_a_rejected_write()
    {
        defaults = ["default"];
        var state = new Positional<Direct, Random>(new() { Tags = ["own"] }, new(7));
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(state));
        Assert.Equal(["default"], defaults);
    }

    [Fact]
    public async Task A_static_list_that_a_constructor_selects_is_not_changed()
    {
        Presets["gold"] = ["lounge"];
        using var reader = Presets["gold"].GetEnumerator();
        Assert.Equal(["lounge"], (await RoundTripAsync(new Selected("gold"))).Tags);

        // This throws if the list was cleared and filled again.
        Assert.True(reader.MoveNext());
    }

    [Fact]
    public Task A_static_list_that_a_read_replaces_is_not_changed() =>
        CheckAsync(static () => new Replaced { Tags = ["own"] }, static read => read.Tags);

    private async Task CheckAsync<T>(Func<T> create, Func<T, IEnumerable<string>> tagsOf)
    {
        foreach (var name in new[] { "first", "second" })
        {
            defaults = [name];
            var read = await RoundTripAsync(create());
            Assert.Equal([name], defaults);
            Assert.Equal(["own"], tagsOf(read));
        }
    }

    private async Task<T> RoundTripAsync<T>(T state)
    {
        await storage.WriteStateAsync($"{++writes}", Ada, new GrainState<T>(state));
        var read = new GrainState<T>();
        await storage.ReadStateAsync($"{writes}", Ada, read);
        return read.State!;
    }

    internal sealed class Direct
    {
        public List<string> Tags { get; set; } = defaults;
    }

    internal sealed class Plain
    {
        public List<string> Tags { get; set; } = [];
    }

    internal sealed class Nested
    {
        public Plain Inner { get; set; } = new() { Tags = defaults };
    }

    internal sealed class Wrapped
    {
        public Collection<string> Tags { get; set; } = new(defaults);
    }

    internal sealed class Picky
    {
        public List<string> Tags { get; set; } = defaults;

        public Guarded Guarded { get; set; } = new();
    }

    internal sealed class NonZero
    {
        public List<string> Tags { get; set; } = defaults;

        public int Size { get; set => field = value > 0 ? value : throw new ArgumentOutOfRangeException(nameof(value)); }
    }

    internal sealed class Replaced
    {
        [JsonProperty(ObjectCreationHandling = ObjectCreationHandling.Replace)]
        public List<string> Tags { get; set; } = defaults;

        public int Size { get; set => field = value > 0 ? value : throw new ArgumentOutOfRangeException(nameof(value)); }
    }

    internal sealed class Selected(string plan)
    {
        public string Plan => plan;

        public List<string> Tags { get; } = Presets[plan];
    }
}
