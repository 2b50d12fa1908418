using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using MultiDc.Client;

namespace MultiDc.TestingHost.Tests;

/// <summary>An update keeps the stored members that its version of the type does not know, or fails.</summary>
public sealed partial class ValueVersionTests : IDisposable
{
    private const string Key = "key";
    private const string Stored = """
        {"name":"Ada","phone":"1","home":{"city":"Oslo","zip":2},"visited":[{"city":"Rome","zip":3},{"city":"Bern","zip":4}],
        "byName":{"work":{"city":"Riga","zip":5}}}
        """;

    private readonly InMemoryMultiDc multiDc = new(transactions: true);

    private MultiDcKeyspace Data => multiDc.Client.Keyspace("default");

    public void Dispose() => multiDc.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Unknown_members_are_kept_at_any_depth(bool hasOwnOptions)
    {
        using var own = new InMemoryMultiDc(valueSerializer: hasOwnOptions ? new JsonValueSerializer(JsonSerializerOptions.Web) : null);
        var data = own.Client.Keyspace("default");
        await data.PutAsync(Key, Stored);
        await data.UpdateAsync<Person>(Key, static one => one! with { Name = "Bob", Home = new("Graz") });
        await data.TransactAsync(async tx => tx.PutValue(Key, (await tx.GetValueAsync<Person>(Key))! with { Name = "Eve" }));
        AssertJson(Stored.Replace("Ada", "Eve").Replace("Oslo", "Graz"), await data.GetStringAsync(Key));
    }

    [Fact]
    public async Task Unknown_members_follow_their_object()
    {
        await Data.PutAsync(Key, Stored);
        await Data.UpdateAsync<Person>(
            Key, static one => one! with { Home = one.Visited[0], Visited = [new("Kiev"), one.Visited[1], one.Home!] });
        AssertJson(
            """
            {"name":"Ada","phone":"1","home":{"city":"Rome","zip":3},
            "visited":[{"city":"Kiev"},{"city":"Bern","zip":4},{"city":"Oslo","zip":2}],"byName":{"work":{"city":"Riga","zip":5}}}
            """,
            await Data.GetStringAsync(Key));

        await Data.TransactAsync(async tx => tx.PutValue("moved", await tx.GetValueAsync<Person>(Key)));
        AssertJson((await Data.GetStringAsync(Key))!, await Data.GetStringAsync("moved"));
    }

    [Fact]
    public async Task An_update_fails_if_a_new_element_may_be_a_changed_copy()
    {
        await Data.PutAsync(Key, Stored);
        var refusal = await Assert.ThrowsAsync<ArgumentException>(() =>
            Data.UpdateAsync<Person>(Key, static one => one! with { Visited = one.Visited.SetItem(1, new("Basel")) }));
        Assert.Contains("$.visited[1] has 'zip'", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(Stored, await Data.GetStringAsync(Key));
    }

    [Fact]
    public async Task A_member_is_removed_by_ignoring_it_and_an_object_by_dropping_it()
    {
        await Data.PutAsync(Key, Stored);
        await Data.UpdateAsync<Person>(Key, static one => one! with { Home = null, Visited = one.Visited.RemoveAt(0), ByName = [] });
        await Data.UpdateAsync<WithoutPhone>(Key, static one => one!);
        AssertJson("""{"name":"Ada","home":null,"visited":[{"city":"Bern","zip":4}],"byName":{}}""", await Data.GetStringAsync(Key));
    }

    [Fact]
    public async Task Structs_sorted_sets_and_subtypes_keep_their_unknown_members()
    {
        await Data.PutAsync(Key, """{"cells":[{"row":2,"a":1},{"row":1,"a":2}],"shape":{"kind":"circle","radius":1,"color":"red"}}""");
        await Data.UpdateAsync<Drawing>(Key, static one => new([.. one!.Cells, new(0)], new Circle(2)));
        AssertJson(
            """{"cells":[{"row":0},{"row":1,"a":2},{"row":2,"a":1}],"shape":{"kind":"circle","radius":2,"color":"red"}}""",
            await Data.GetStringAsync(Key));

        await Data.UpdateAsync<Drawing>(Key, static _ => new([], new Square(3)));
        AssertJson("""{"cells":[],"shape":{"kind":"square","side":3}}""", await Data.GetStringAsync(Key));
    }

    [Fact]
    public async Task An_update_fails_if_it_would_erase_an_unknown_subtype()
    {
        await Data.PutAsync(Key, """{"cells":[],"shape":{"kind":"star"}}""");
        await Assert.ThrowsAsync<ArgumentException>(() => Data.UpdateAsync<Drawing>(Key, static one => one!));
    }

    [Fact]
    public async Task A_value_that_is_too_large_is_rejected_by_every_call()
    {
        var large = new Place(new string('x', 2 * KeyLimits.MaxValueBytes));
        await using var held = await multiDc.Locks.WithoutGuards().AcquireAsync(Key);
        WriteResult[] results =
        [
            await multiDc.Client.BatchAsync("default", null, [Do.PutValue(Key, large)]),
            await held.PutValueAsync(Key, large),
        ];
        Assert.All(results, static result => Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(result).Reason));

        Func<Task>[] calls =
        [
            () => Data.PutValueAsync(Key, large),
            () => Data.UpdateAsync<Place>(Key, _ => large),
            () => Data.TransactAsync(tx => Task.Run(() => tx.PutValue(Key, large))),
        ];
        foreach (var call in calls)
        {
            Assert.Contains($"{KeyLimits.MaxValueBytes}", (await Assert.ThrowsAsync<MultiDcRejectedException>(call)).Message);
        }
    }

    private static void AssertJson(string expected, string? actual) =>
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(actual!)), actual);

    private sealed record Place(string City);

    private sealed record Person(string Name, Place? Home, ImmutableList<Place> Visited, Dictionary<string, Place> ByName);

    private sealed record WithoutPhone(string Name)
    {
        [JsonIgnore]
        public string? Phone { get; set; }
    }

    private readonly record struct Cell(int Row) : IComparable<Cell>
    {
        public int CompareTo(Cell other) => Row.CompareTo(other.Row);
    }

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind", IgnoreUnrecognizedTypeDiscriminators = true)]
    [JsonDerivedType(typeof(Circle), "circle")]
    [JsonDerivedType(typeof(Square), "square")]
    private record Shape;

    private sealed record Circle(int Radius) : Shape;

    private sealed record Square(int Side) : Shape;

    private sealed record Drawing(SortedSet<Cell> Cells, Shape Shape);
}
