using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Client.Tests;

public sealed partial class WholeValueTests
{
    private static HashSet<string> Names => new(StringComparer.OrdinalIgnoreCase) { "Ada" };

    [Fact]
    public void A_comparer_is_stored_beside_its_collection()
    {
        var set = Back(new Box<IReadOnlySet<string>>(Names), """{"content":["Ada"],"content@comparer":"OrdinalIgnoreCase"}""");
        Assert.True(set.Content.Contains("ADA"));

        var lengths = Names.ToFrozenDictionary(static name => name, static name => name.Length, Names.Comparer);
        Assert.Equal(3, Back(new Box<FrozenDictionary<string, int>>(lengths)).Content["ADA"]);
    }

    [Fact]
    public void A_media_type_is_stored_beside_its_data()
    {
        var read = Back(new Box<BinaryData>(new("a", "text/plain")), """{"content":"YQ==","content@mediaType":"text/plain"}""");
        Assert.Equal("text/plain", read.Content.MediaType);
    }

    [Fact]
    public void A_custom_comparer_comes_from_the_initializer()
    {
        var ranking = Back(new Ranking { Scores = { 1, 2 } }, """{"scores":[2,1],"scores@comparer":"Initial"}""");
        Assert.Equal([2, 1], ranking.Scores.ToList());
    }

    [Fact]
    public void A_comparer_comes_back_or_the_put_is_refused()
    {
        Back(new Box<HashSet<string>>(new(Names, StringComparer.Ordinal)), """{"content":["Ada"]}""");
        Assert.True(Back(new Strict(Names)).Names.TryGetValue("ADA", out _));
        Assert.True(Back(new { Names }).Names.TryGetValue("ADA", out _));
        Assert.True(Back(new Extensible(Names)).Names.TryGetValue("ADA", out _));
        Assert.Contains("ADA", (ISet<string>)Back(new Box<ReadOnlySet<string>>(new(Names))).Content);

        Refused(Names, "another comparer");
        Refused(new List<HashSet<string>> { Names }, "[0] would come back with another comparer");
        Refused(new Box<IEnumerable<string>>(Names), "Box.Content would come back with another comparer");
        Refused(Names.ToDictionary(static name => name, Names.Comparer).Keys, "another comparer");
        Refused(new BinaryData("a", "text/plain"), "MediaType");
        Assert.Throws<ArgumentException>(() => new JsonValueSerializer(JsonSerializerOptions.Default).Serialize(new Strict(Names)));
    }

    [Fact]
    public void An_unknown_comparer_is_ignored()
    {
        var read = Json.Deserialize<Box<HashSet<string>>>("""{"content":["Ada"],"content@comparer":"Future"}"""u8.ToArray())!;
        Assert.Equal("Ada", Assert.Single(read.Content));
    }

    [Fact]
    public void A_read_calls_only_the_setters_that_the_application_called()
    {
        Assert.False(Back(new Patch(), """{"hasPhone":false}""").HasPhone);
        Assert.True(Back(new Patch { Phone = null }, """{"hasPhone":true,"phone":null}""").HasPhone);
    }

    [Fact]
    public void The_elements_of_a_memory_are_checked() =>
        Refused(new Box<Memory<Hidden>>(new[] { new Hidden().Raise() }), "Box.Content[0].count");

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
    private sealed record Strict(HashSet<string> Names);

    private sealed record Extensible(HashSet<string> Names)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Others { get; set; }
    }

    private sealed class Ranking
    {
        public SortedSet<int> Scores { get; } = new(Comparer<int>.Create(static (a, b) => b.CompareTo(a)));
    }

    private sealed class Patch
    {
        public bool HasPhone { get; private set; }

        public string? Phone
        {
            get;
            set
            {
                field = value;
                HasPhone = true;
            }
        }
    }
}
