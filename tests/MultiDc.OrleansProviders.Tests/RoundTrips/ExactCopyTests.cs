using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using MultiDc.Seeding;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>The format of states that ordinary JSON would change. <c>MultiDc.StateCorpus</c> covers the variety of such states.</summary>
[Trait("Tier", "quick")]
public sealed class ExactCopyTests : StoredStateTests
{
    private static readonly string[] Fragments =
    [
        "*/", "*", "/", "\\", "\"", "\n/*exact3 ", "\0", "\uD83D", "\uDE00", "\uFEFF", "$type", "$id", "$ref", "$values", "id", "ref",
        "2027-01-02T09:00:00Z", "2027-01-02T09:00:00+02:00", "/Date(1)/", "",
    ];

    [Fact]
    [Trait("Check", "true")]
    public async Task The_format_matches_its_golden_file()
    {
        await RoundTripAsync(Json, Sample.Create());
        Assert.Equal(Golden("state-json-3.txt"), await StoredAsync());
    }

    [Theory]
    [Trait("Check", "true")]
    [InlineData("state-json-3.txt")]
    [InlineData("state-json-3-after-json.txt")]
    public async Task A_copy_is_read_alone_and_after_the_JSON_that_release_0_6_0_stored(string file)
    {
        await StoreAsync(Golden(file));
        var read = await ReadAsync<Sample>(Json);
        Assert.Equal([1, 2], read.Bytes.ToArray());
        Assert.Equal(("*/\uD83D", Guid.AllBitsSet, 2, true), (read.Text, (Guid)read.Boxed!, read.Visit(), read.Names.Contains("ADA")));
        Assert.Same(read.First, read.Second);
    }

    [Fact]
    public async Task A_stored_private_field_is_logged_once()
    {
        await RoundTripAsync(Json, Sample.Create());
        await RoundTripAsync(Json, Sample.Create());
        Assert.Contains("Sample.visits", Assert.Single(Log.Of(6337)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Any_text_reads_back_as_a_key_and_as_a_value()
    {
        var random = new Random(unchecked((int)TestSeed.First));
        for (var i = 0; i < 300; i++)
        {
            var text = string.Concat(random.GetItems(Fragments, random.Next(1, 4)));
            var read = Assert.Single(await RoundTripAsync(Json, new Dictionary<string, object> { [text] = text }));
            Assert.Equal(text, read.Key);
            Assert.Equal(text, read.Value);
            Assert.Equal(text, await RoundTripAsync(Json, text));
        }

        Assert.Empty(Log.Of(DifferenceEvent));
    }

    [Theory]
    [InlineData(0x0B)]
    [InlineData(0x0D)]
    [InlineData(0xD83D)]
    public async Task Any_character_reads_back_in_a_document(int character)
    {
        var text = $"a{(char)character}b";
        var read = await RoundTripAsync(Json, new Positional<XElement, JsonObject>(new("note", text), new() { ["note"] = text }));
        Assert.Equal(text, read.A.Value);
        Assert.Equal(text, (string?)read.B["note"]);
    }

    [Fact]
    public async Task A_truncated_copy_is_never_read_as_a_state()
    {
        await RoundTripAsync(Json, Sample.Create());
        var stored = await StoredAsync();
        var random = new Random(unchecked((int)TestSeed.First));
        for (var i = 0; i < 50; i++)
        {
            await StoreAsync(stored[..random.Next(stored.IndexOf("exact3 {", StringComparison.Ordinal) + 8, stored.Length - 3)] + "*/");
            await Assert.ThrowsAsync<JsonSerializationException>(() => ReadAsync<Sample>(Json));
        }
    }

    [Fact]
    public async Task A_class_can_lose_and_gain_members()
    {
        await RoundTripAsync(Json, Sample.Create());
        await StoreAsync((await StoredAsync()).Replace(nameof(Sample), nameof(NextSample), StringComparison.Ordinal));
        var read = await ReadAsync<NextSample>(Json);
        Assert.Equal([7], read.Second);
        Assert.Equal(("new", 1L), (read.Added, read.Visits));
    }

    [Fact]
    public async Task A_renamed_private_field_is_found_by_its_former_name()
    {
        await RoundTripAsync(Json, Sample.Create());
        await StoreAsync((await StoredAsync()).Replace(nameof(Sample), nameof(RenamedSample), StringComparison.Ordinal));
        Assert.Equal(2, (await ReadAsync<RenamedSample>(Json)).Visit());
    }

    [Fact]
    public async Task Orleans_serializer_fails_instead_of_reading_an_empty_state()
    {
        Assert.Equal("a", (await RoundTripAsync(Json, new Dictionary<string, string> { ["$ref"] = "a", ["b"] = "c" }))["$ref"]);
        var stored = new BinaryData(await StoredBytesAsync());
        Assert.Throws<JsonReaderException>(() => OfOrleans.Deserialize<Dictionary<string, string>>(stored));
    }

    [Fact]
    public async Task Text_that_needs_an_exact_copy_does_not_make_the_largest_state_fail()
    {
        var text = new string('a', 15 * 1024 * 1024);
        var read = await RoundTripAsync(Json, new Dictionary<string, string> { ["$id"] = text });
        Assert.True(text == read["$id"]);
        List<string> broken = [text + "\uD83D"];
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(Json, broken));
        Assert.EndsWith("a\uFFFD", (await RoundTripAsync(Lenient, broken))[0], StringComparison.Ordinal);
        Assert.Single(Log.Of(DifferenceEvent));
    }

    [Fact]
    public async Task It_contains_neither_ignored_members_nor_what_a_converter_hides()
    {
        var state = new Positional<Confidential, Sample>(new() { Pin = "secret ", Salt = new byte[] { 1 } }, new() { Password = "secret" });
        var read = await RoundTripAsync(Json, state);
        Assert.Equal(("secret", 1), (read.A.Pin, read.A.Salt.Length));
        Assert.DoesNotContain("secret", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_by_a_converter_is_accepted_and_logged_once()
    {
        var state = new Confidential { Pin = " 1" };
        await RoundTripAsync(Json, state);
        await RoundTripAsync(Json, state);
        Assert.Contains("State.Pin is changed by its JSON converter", Assert.Single(Log.Of(DifferenceEvent)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_number_declared_as_object_keeps_its_type_unless_checks_are_lenient()
    {
        Assert.Equal([5, Mood.Glad], await RoundTripAsync(Json, new List<object> { 5, Mood.Glad }));
        Assert.Equal([5L], await RoundTripAsync(Lenient, new List<object> { 5 }));
        Assert.Equal([5L, Guid.Empty], await RoundTripAsync(Lenient, new List<object> { 5, Guid.Empty }));
        Assert.Single(Log.Of(DifferenceEvent));
    }

    internal sealed class Sample
    {
        private int visits;
        private string? password;

        public ReadOnlyMemory<byte> Bytes { get; set; }

        public string? Text { get; set; }

        public object? Boxed { get; set; }

        public ImmutableHashSet<string> Names { get; set; } = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);

        public List<int>? First { get; set; }

        public List<int>? Second { get; set; }

        public IPAddress? Address { get; set; }

        public Dictionary<string, Index> Positions { get; set; } = [];

        [JsonIgnore]
        public string? Password { get => password; set => password = value?.Trim(); }

        public static Sample Create()
        {
            var sample = new Sample { Bytes = new byte[] { 1, 2 }, Text = "*/\uD83D", Boxed = Guid.AllBitsSet, First = [7], visits = 1 };
            sample.Names = sample.Names.Add("Ada");
            sample.Second = sample.First;
            sample.Address = IPAddress.Loopback;
            sample.Positions["*/"] = ^1;
            return sample;
        }

        public int Visit() => ++visits;
    }

    internal sealed class RenamedSample
    {
        [JsonProperty("visits")]
        private int count;

        public int Visit() => ++count;
    }

    internal sealed class NextSample
    {
        public List<int>? Second { get; set; }

        public string Added { get; set; } = "new";

        public long Visits { get; set; }
    }
}
