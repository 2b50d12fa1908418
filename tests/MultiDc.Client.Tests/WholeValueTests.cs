using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.ComponentModel;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

#pragma warning disable CA1051, CA1822, CS0067, CS0414, CS0649, IDE0044, IDE0052, IDE1006 // These types are what applications write.

namespace MultiDc.Client.Tests;

/// <summary>What is put comes back, or the put throws and names the member.</summary>
public sealed partial class WholeValueTests
{
    private static readonly JsonValueSerializer Json = JsonValueSerializer.Web;

    [Fact]
    public void Tuples_fields_and_properties_without_a_public_setter_come_back()
    {
        Assert.Equal(("Ada", 2), Back((Owner: "Ada", Items: 2), """{"item1":"Ada","item2":2}"""));
        var fields = Back(new Fields(7) { Owner = "Ada" }, """{"owner":"Ada","id":7}""");
        Assert.Equal(("Ada", 7), (fields.Owner, fields.Id));
        Assert.Equal(new Vector2(1, 2), Back(new Vector2(1, 2)));
        Assert.Equal(3, Back(Counter.Of(3)).Count);

        var account = new Savings();
        account.Pay(5);
        var back = Back(account);
        Assert.Equal((5m, account.Id), (back.Balance, back.Id));
        Assert.Equal([5m], back.Payments);
    }

    [Fact]
    public void Queries_and_views_are_stored_as_their_elements()
    {
        var names = new Dictionary<string, string?> { ["b"] = "Bob", ["a"] = null };
        Assert.Equal(["a", "b"], Json.Deserialize<List<string>>(Json.Serialize(names.Keys.Order())));
        Assert.Equal(["Bob", null], Json.Deserialize<List<string?>>(Json.Serialize(names.Values)));
        Assert.Equal(names, Json.Deserialize<Dictionary<string, string?>>(Json.Serialize(names.AsReadOnly())));
        Refused(new[] { new Hidden().Raise() }.AsReadOnly(), "[0].count would come back with another value");
    }

    [Fact]
    public void What_would_be_lost_is_named()
    {
        Refused(new[] { new Hidden(), new Hidden().Raise() }, "Hidden[][1].count would come back with another value");
        Refused(new Box<Animal>(new Dog("Rex", 3)), "Box.Content is a Dog, and would come back as a Animal");
        Refused<Animal>(new Dog("Rex", 3), "Animal is a Dog");
        Refused(new Box<BigInteger>(42), "Box.Content would come back with another value");
        Refused(new Box<StringBuilder>(new("text")), "Box.Content would come back with another value");
        Refused(new Box<Stack<int>>(new([1, 2])), "Box.Content[0] would come back");
        Refused(new Box<string>("\ud800"), "Box.Content contains half of a surrogate pair");
        Refused(new Box<object>(new Hidden().Raise()), "Box.Content.count would come back");
        Refused(new Box<IPet>(new Dog("Rex", 3)), "$.content");
        Refused(new Page { Number = 2 }, "Page.Number would come back");
        Refused(new Dictionary<string, Hidden> { ["a"] = new Hidden().Raise() }, ".Value.count would come back");
    }

    [Fact]
    public void Other_options_and_generated_metadata_are_checked_too()
    {
        var plain = new JsonValueSerializer(JsonSerializerOptions.Default);
        Assert.Contains("ValueTuple.Item1", Assert.Throws<ArgumentException>(() => plain.Serialize(("Ada", 2))).Message);
        var exception = Assert.Throws<ArgumentException>(
            () => MultiDcClientValueExtensions.Write(Counter.Of(3), Json, GeneratedJson.Default.Counter));
        Assert.Contains("Counter.Count", exception.Message);
    }

    [Fact]
    public void What_release_0_2_0_stored_whole_is_stored_in_the_same_way_and_read()
    {
        Same(new Box<IReadOnlyList<int>>([1, 2]));
        Same(new Box<IEnumerable<int>>(Enumerable.Range(0, 3).Where(static i => i > 0)));
        Same(new Box<ReadOnlyMemory<byte>>("abc"u8.ToArray()));
        Same(new Box<ReadOnlyMemory<int>>(new[] { 1 }));
        Same(new Box<ImmutableArray<int>>([1]));
        Same(new ConcurrentDictionary<string, int>(4, Enumerable.Range(0, 99).ToDictionary(static i => $"k{i}"), StringComparer.Ordinal));
        Same(Enumerable.Range(0, 99).Select(static i => $"k{i}").ToImmutableHashSet());
        Same(new Dictionary<string, object?> { ["n"] = 1, ["s"] = "x", ["o"] = new { A = 1 }, ["none"] = null });
        Same<object>(new { Owner = "Ada" });
        Same(new { At = DateTimeOffset.UnixEpoch, Id = Guid.NewGuid(), Link = new Uri("urn:a"), Day = DayOfWeek.Monday, Sum = 1.50m });
        Same(JsonSerializer.Deserialize<JsonElement>("""{"a":[1]}"""));
        Same(System.Text.Json.Nodes.JsonNode.Parse("""{"a":[1]}""")!);
        Same(new Box<Shape>(new Circle(2)));
        Same(new Busy { Name = "Ada", Scratch = 3, Secret = "not stored" });
        Same(new Clash(4));
        Same(new Derives(2));
        Same(new Computes("42"));

        static void Same<T>(T value)
        {
            var before = JsonSerializer.SerializeToUtf8Bytes(value, JsonSerializerOptions.Web);
            Assert.Equal(Encoding.UTF8.GetString(before), Encoding.UTF8.GetString(Json.Serialize(value).Span));
            Assert.NotNull(Json.Deserialize<T>(before));
        }
    }

    [Fact]
    public void Computed_properties_may_change_and_numbers_may_be_no_numbers()
    {
        Assert.Equal("Ada", Back(new Ticking("Ada")).Name);
        Assert.Equal(double.NaN, Back(new Box<double>(double.NaN)).Content);
    }

    [Fact]
    public void A_member_that_was_added_or_renamed_has_its_default()
    {
        var grown = Json.Deserialize<Grown>("""{"owner":"Ada","items":2,"old":3}"""u8.ToArray())!;
        Assert.Equal(("Ada", 0, 3, null, 5), (grown.Owner, grown.Pieces, grown.Renamed, grown.Note, grown.Limit));

        var before = JsonSerializer.SerializeToNode(new Computes("42"), JsonSerializerOptions.Web)!.AsObject();
        Assert.True(before.Remove("added"));
        var computed = Json.Deserialize<Computes>(Encoding.UTF8.GetBytes(before.ToJsonString()))!;
        Assert.Equal((42, new Dog("Rex", 2)), (computed.Number, computed.Pet));
    }

    private static T Back<T>(T value, string? stored = null)
    {
        var bytes = Json.Serialize(value);
        if (stored is not null)
        {
            Assert.Equal(stored, Encoding.UTF8.GetString(bytes.Span));
        }

        return Json.Deserialize<T>(bytes)!;
    }

    private static void Refused<T>(T value, string named) =>
        Assert.Contains(named, Assert.Throws<ArgumentException>(() => Json.Serialize(value)).Message);

    private interface IPet;

    private interface ITrained
    {
        string Name { get; }

        int Tricks { get; }
    }

    private sealed record Box<T>(T Content);

    private record Animal(string Name);

    private sealed record Dog(string Name, int Tricks) : Animal(Name), IPet, ITrained;

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(int Radius) : Shape;

    private sealed class Fields(int id)
    {
        public string? Owner;
        public readonly int Id = id;
    }

    internal struct Counter
    {
        public int Count { get; private set; }

        public static Counter Of(int count) => new() { Count = count };
    }

    private class Account
    {
        public Guid Id { get; } = Guid.NewGuid();

        public decimal Balance { get; private set; }

        public List<decimal> Payments { get; } = [];

        public void Pay(decimal sum)
        {
            Balance += sum;
            Payments.Add(sum);
        }
    }

    private sealed class Savings : Account;

    private sealed class Order
    {
        private readonly List<string> _lines = [];

        public IReadOnlyList<string> Lines => _lines;

        public Order Add(string line)
        {
            _lines.Add(line);
            return this;
        }
    }

    private sealed class Hidden
    {
        // JSON cannot restore a member of this type.
        private object count = 0;

        public Hidden Raise()
        {
            count = 1;
            return this;
        }
    }

    private sealed class Page : List<int>
    {
        public int Number { get; set; }
    }

    private sealed class Busy : INotifyPropertyChanged
    {
        private readonly Lock gate = new();
        private readonly object olderGate = new();
        private string? _shown;
        private string? _secret;

        public Busy() => PropertyChanged += (_, _) => _shown = null;

        public event PropertyChangedEventHandler? PropertyChanged;

        public string? Name { get; set; }

        public string Shown => _shown ??= $"<{Name}>";

        [JsonIgnore]
        public int Scratch { get; set; }

        [JsonIgnore]
        public string? Secret { get => _secret; set => _secret = value; }
    }

    private sealed class Clash(int count)
    {
        public int count = count;

        public int Count => count;
    }

    private sealed class Derives(int tricks)
    {
        public int Tricks { get; } = tricks;

        public IPet Pet { get; } = new Dog("Rex", tricks);
    }

    private sealed class Computes(string text)
    {
        public string Text { get; } = text;

        public BigInteger Number { get; } = BigInteger.Parse(text, null);

        public Animal Pet { get; private set; } = new Dog("Rex", text.Length);

        public int Added { get; set; }
    }

    private sealed record Ticking(string Name)
    {
        public Guid Fresh => Guid.NewGuid();
    }

    private sealed class Grown
    {
        public required string? Note;

        public string? Owner { get; set; }

        public int Pieces { get; set; }

        [JsonPropertyName("old")]
        public int Renamed { get; set; }

        public int Limit { get; private set; } = 5;
    }

    [JsonSerializable(typeof(Counter))]
    private sealed partial class GeneratedJson : JsonSerializerContext;
}
