using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Primitives;

namespace MultiDc.Client.Tests;

public sealed partial class WholeValueTests
{
    [Fact]
    public void A_collection_that_holds_more_and_cannot_be_read_is_refused()
    {
        Refused(new Paged<int>([1, 2], 7), "Paged.Total");
        Refused(new List<Paged<int>> { new([1, 2], 7) }, "could not be read back");
        Refused<object>(new Paged<int>([1, 2], 7), "Total");
        Refused(Enumerable.Range(1, 2).GroupBy(static _ => "a").First(), "Key");
        Refused(Enumerable.Range(1, 2).ToLookup(static _ => "a"), "could not be read back");
        Refused(new NameValueCollection { ["a"] = "b" }, "Values");
    }

    [Fact]
    public void A_collection_that_holds_more_than_its_declared_type_is_refused()
    {
        Refused(new Box<List<int>>(new Paged<int>([1, 2], 7)), "Box.Content.Total");
        Refused(new Box<IEnumerable<int>>(new Paged<int>([], 0)), "Box.Content.Total");
        Refused<IReadOnlyList<int>>(new Paged<int>([1, 2], 2), ".Total");
        Refused(new Box<IDictionary<string, int>>(new Stock().In("kg")), "Box.Content.unit");
        Refused(new Box<IEnumerable<int>>(new Window([1, 2], 7)), "Box.Content.Count");
        Refused(new Box<IEnumerable<int>>(new Window(new Paged<int>([1, 2], 7), 2)), "Box.Content.Items");
        Refused(new Box<IEnumerable<IEnumerable<int>>>(Enumerable.Range(1, 2).GroupBy(static _ => "a")), "Box.Content[0].Key");
        Refused(new List<List<int>> { new Paged<int>([1], 7) }.OrderBy(static page => page.Count), "[0].Total");
    }

    [Fact]
    public void Private_fields_of_a_collection_count()
    {
        Refused(new Stock().In("kg"), "Stock.unit would come back");
        Refused(new Tracked { 1, 2 }.MarkAll(), "Tracked.marked would come back");
    }

    [Fact]
    public void A_collection_that_JSON_cannot_create_is_stored_if_a_list_or_dictionary_reads_it_whole()
    {
        var rex = new Dog("Rex", 3);
        Assert.Equal([rex, null], Json.Deserialize<List<Dog?>>(Json.Serialize(new List<ITrained?> { rex, null })));
        var byName = Json.Serialize(new Dictionary<string, ITrained> { ["a"] = rex });
        Assert.Equal(rex, Json.Deserialize<Dictionary<string, Dog>>(byName)!["a"]);
        Assert.Equal([1, 2], Json.Deserialize<List<int>>(Json.Serialize(new Window([1, 2], 2))));
    }

    [Fact]
    public void A_collection_that_JSON_cannot_create_is_refused_if_members_or_types_would_be_lost()
    {
        Refused(new List<IPet> { new Dog("Rex", 3) }, "would come back with another value");
        Refused(new Dictionary<string, IPet> { ["a"] = new Dog("Rex", 3) }, "would come back with another value");
        Refused(new List<IPet> { new Fish(), new Snail() }, "could not be read back");
        Refused(new Dictionary<object, int> { [1] = 1, ["1"] = 2 }, "could not be read back");
    }

    [Fact]
    public void Views_and_queries_come_back_with_other_options()
    {
        var json = new JsonValueSerializer(new() { Converters = { new JsonStringEnumConverter() } });
        List<DayOfWeek> days = [DayOfWeek.Monday, DayOfWeek.Friday];
        Assert.Equal(days, json.Deserialize<ReadOnlyCollection<DayOfWeek>>(json.Serialize(days.AsReadOnly()))!);
        Assert.Equal(days, json.Deserialize<List<DayOfWeek>>(json.Serialize(days.Order())));
        Assert.Throws<ArgumentException>(() => json.Serialize(new[] { Counter.Of(3) }.AsReadOnly()));
    }

    [Fact]
    public void A_collection_that_shows_only_its_elements_may_keep_them_in_any_way()
    {
        Assert.Equal(["one"], Back(new Box<IEnumerable<string?>>(new StringValues("one"))).Content);
        Assert.Equal([3, 4], Back(new Box<IEnumerable<int>>(new Steps(3, 2))).Content);
        Refused(new Box<IEnumerable<int>>(new NamedSteps("a")), "Box.Content.name");
    }

    [Fact]
    public void An_index_of_linked_nodes_is_compared_without_following_the_links()
    {
        Recent recent = [.. Enumerable.Range(0, 2_000)];
        Assert.Equal(2_000, Back(recent).Count);
    }

    [Fact]
    public void Views_queries_and_frozen_collections_come_back()
    {
        var (numbers, names) = (new List<int> { 1, 2 }, new Dictionary<int, string?> { [1] = "Ada", [2] = null });
        ComesBack(numbers.AsReadOnly());
        ComesBack(numbers.ToFrozenSet());
        ComesBack<IReadOnlySet<int>>(numbers.ToHashSet());
        ComesBack(new ReadOnlySet<int>(numbers.ToHashSet()));
        ComesBack(new ReadOnlyObservableCollection<int>([.. numbers]));
        ComesBack(new ArraySegment<int>([0, 1, 2, 3], 1, 2));
        ComesBack(new ArraySegment<byte>([1, 2]));
        ComesBack(new ConcurrentBag<int>([1]));
        ComesBack(names.AsReadOnly());
        ComesBack(names.ToFrozenDictionary());
        ComesBack(names.Keys);
        ComesBack(names.Values);
        ComesBack(names.AsReadOnly().Keys);
        ComesBack(names.AsReadOnly().Values);
        var sorted = new SortedDictionary<int, int>(
            Enumerable.Range(0, 20).ToDictionary(static i => i), Comparer<int>.Create(static (a, b) => b.CompareTo(a)));
        ComesBack(sorted.Keys);
        ComesBack(sorted.Values);
        ComesBack(numbers.OrderDescending());
        ComesBack(numbers.AsQueryable());
        ComesBack(numbers.AsQueryable().OrderDescending());
        Assert.Throws<NotSupportedException>(() => Back(numbers.Order()).ThenBy(static number => number));
        Assert.Equal("[1,2]", $"{Back<object>(numbers.AsReadOnly())}");
        Assert.Null(Back(new Box<FrozenSet<int>?>(null)).Content);
        Assert.Equal(3, Back(new[] { Counter.Of(3) }.AsReadOnly())[0].Count);

        static void ComesBack<T>(T value)
            where T : IEnumerable
        {
            Assert.Equal(value.Cast<object>(), Back(value, JsonSerializer.Serialize(value, JsonSerializerOptions.Web)).Cast<object>());
            Assert.Equal(value.Cast<object>(), Back(new Box<T>(value)).Content.Cast<object>());
        }
    }

    [Fact]
    public void Collections_that_hold_only_their_elements_are_stored()
    {
        Assert.Equal([1, 2], Back(new Tracked { 1, 2 }));
        Assert.Equal([1, 2], Back(new Box<IEnumerable<int>>(new Row { 1, 2 })).Content);
        Assert.Equal([1, 2], Back(new Box<IEnumerable<int>>(new Window([1, 2], 2))).Content);
        Assert.Equal([1, 2], Back(new Box<IEnumerable<int>>(UpTo(2))).Content);
        Assert.Equal(["a"], Back(new Box<List<string>>(new Tags { "a" })).Content);
        Assert.Equal(1, Back(new Stock { ["tea"] = 1 })["tea"]);

        var shelf = Back(new Shelf([1]));
        shelf.Items.Add(2);
        Assert.Equal([1, 2], shelf.View);

        static IEnumerable<int> UpTo(int last)
        {
            for (var i = 1; i <= last; i++)
            {
                yield return i;
            }
        }
    }

    private sealed record Fish : IPet;

    private sealed record Snail : IPet;

    private sealed record Shelf(List<int> Items)
    {
        public ReadOnlyCollection<int> View { get; } = Items.AsReadOnly();
    }

    private sealed class Paged<T>(List<T> items, int total) : List<T>(items)
    {
        public int Total { get; } = total;
    }

    private sealed class Tags : List<string>
    {
        [JsonIgnore]
        public int Scratch { get; } = 3;
    }

    private sealed class Stock : Dictionary<string, int>
    {
        private string? unit;

        public Stock In(string name)
        {
            unit ??= name;
            return this;
        }
    }

    private sealed class Window(List<int> items, int count) : IEnumerable<int>
    {
        public int Count => count;

        public List<int> Items => items;

        public IEnumerator<int> GetEnumerator() => items.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed class Tracked : Collection<int>
    {
        private readonly List<int> marked = [];

        public Tracked MarkAll()
        {
            marked.AddRange(this);
            return this;
        }
    }

    private class Steps(int first, int steps) : IEnumerable<int>
    {
        public IEnumerator<int> GetEnumerator() => Enumerable.Range(first, steps).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    private sealed class NamedSteps(string name) : Steps(0, 1)
    {
        internal string Describe() => name;
    }

    private sealed class Recent : Collection<int>
    {
        private readonly Dictionary<int, LinkedListNode<int>> nodes = [];
        private readonly LinkedList<int> order = new();

        protected override void InsertItem(int index, int item)
        {
            base.InsertItem(index, item);
            nodes[item] = order.AddLast(item);
        }
    }

    private sealed class Row : IEnumerable<int>
    {
        private readonly int[] items = new int[8];
        private int size;
        private int version;

        public void Add(int item) => (items[size++], version) = (item, version + 1);

        public IEnumerator<int> GetEnumerator() => items.Take(size).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
