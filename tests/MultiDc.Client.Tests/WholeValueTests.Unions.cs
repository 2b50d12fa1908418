using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Client.Tests;

public sealed partial class WholeValueTests
{
    [Fact]
    public void A_union_is_stored_as_its_case()
    {
        Assert.Equal(7, Back(new Payload(7), "7").Value);
        Assert.Equal("7", Back(new Payload("7"), "\"7\"").Value);
        Assert.Null(Back(new Box<Payload>(default), """{"content":null}""").Content.Value);

        var coupon = new Coupon();
        coupon.TryUse();
        Assert.False(Assert.IsType<Coupon>(Back(new Payload(coupon)).Value).TryUse());
        Assert.False(Assert.IsType<Coupon>(Back(new Classified(coupon)).Value).TryUse());
        Assert.Equal("text", Back(new Classified("text")).Value);
    }

    [Fact]
    public void A_union_whose_cases_look_alike_needs_a_classifier() => Refused(new Unclassified(new Circle(1)), "classifier");

    [Fact]
    [Trait("Check", "true")]
    public void A_closed_hierarchy_needs_no_attributes()
    {
        Assert.Equal(new Paid(3), Back<Stage>(new Paid(3), """{"$type":"Paid","sum":3}"""));
        Assert.False(Back(Keeper<Stage>.Of(new Open())).IsEmpty);
        Assert.Equal("""{"$type":"Paid","sum":4,"by":"card"}""", Update<Stage>("""{"$type":"Paid","sum":3,"by":"card"}""", new Paid(4)));
    }

    [Fact]
    public void Names_match_in_the_case_of_a_union() =>
        Assert.Equal("b", Assert.IsType<Coupon>(Json.Deserialize<Payload>("""{"_code":"b"}"""u8.ToArray()).Value).Code);

    [Fact]
    public void An_update_keeps_the_unknown_members_in_the_case_of_a_union()
    {
        Assert.Equal("""{"radius":2,"new":1}""", Update("""{"radius":1,"new":1}""", new Classified(new Circle(2))));
        Assert.Equal("""[{"price":0,"new":1}]""", Update("""[{"price":0,"new":1}]""", new Payload([new Item()])));
        Assert.Equal(
            """[{"radius":2,"new":2},"a",{"radius":1,"new":1}]""",
            Update<Classified[]>("""[{"radius":1,"new":1},"a",{"radius":2,"new":2}]""", static all => [all[2], all[1], all[0]]));
    }

    [Fact]
    public void Another_case_or_subtype_inherits_no_unknown_members()
    {
        Assert.Equal("\"a\"", Update("""{"radius":1,"new":1}""", new Classified("a")));
        Assert.Equal("""{"code":"a","used@field":false}""", Update("""{"radius":1,"new":1}""", new Classified(new Coupon())));
        Assert.Equal("""{"$type":"Open"}""", Update<Stage>("""{"$type":"Paid","sum":3,"by":"card"}""", new Open()));
    }

    [Fact]
    public void The_members_of_a_classified_subtype_are_not_taken_for_unknown_ones() =>
        Assert.Equal("""{"new":1}""", Update<Message>("""{"text":"a","new":1}""", new Note(null)));

    private static string Update<T>(string stored, T value) => Update<T>(stored, _ => value);

    private static string Update<T>(string stored, Func<T, T> change)
    {
        var entry = new KeyValueEntry("key"u8.ToArray(), Encoding.UTF8.GetBytes(stored), new(1), new(1), 1);
        var value = MultiDcClientValueExtensions.Read<T>(entry, Json, null);
        var kept = MultiDcClientValueExtensions.FindKept(entry, value, Json, null);
        return Encoding.UTF8.GetString(MultiDcClientValueExtensions.Write(change(value), Json, null, kept).Span);
    }

    private union Payload(int, string, Coupon, List<Item>);

    [JsonUnion(TypeClassifier = typeof(JsonUnionTypeStructuralClassifier))]
    private union Classified(string, Coupon, Circle);

    private union Unclassified(Coupon, Circle);

    private closed record Stage;

    private sealed record Open : Stage;

    private sealed record Paid(int Sum) : Stage;

    [JsonPolymorphic(TypeClassifier = typeof(AlwaysNote))]
    [JsonDerivedType(typeof(Note))]
    private abstract record Message;

    private sealed record Note([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Text) : Message;

    private sealed class AlwaysNote : JsonTypeClassifierFactory<Message>
    {
        public override JsonTypeClassifier CreateJsonClassifier(JsonTypeClassifierContext context, JsonSerializerOptions options) =>
            static (ref _) => typeof(Note);
    }
}
