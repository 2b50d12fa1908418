using System.Collections.ObjectModel;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

#pragma warning disable CA1051, CS0414, IDE0044, IDE1006 // These types are what applications write.

namespace MultiDc.Client.Tests;

public sealed partial class WholeValueTests
{
    private static readonly JsonSerializerOptions Relaxed = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Fact]
    [Trait("Check", "true")]
    public void A_private_field_is_stored()
    {
        var coupon = new Coupon();
        Assert.True(coupon.TryUse());
        Assert.False(Back(coupon, """{"code":"a","used@field":true}""").TryUse());
        Assert.Equal(["tea"], Back(new Order().Add("tea"), """{"lines":["tea"]}""").Lines);
    }

    [Fact]
    public void A_private_field_keeps_its_value_when_the_initializer_changes()
    {
        var read = Json.Deserialize<List<LaterInvoice>>(Json.Serialize(new List<Invoice> { new(), new() }))!;
        Assert.All(read, static invoice => Assert.Equal((19, 5, 0.07), (invoice.ShowTax(), invoice.Fee, invoice.Rebate)));
    }

    [Fact]
    public void A_reference_to_the_parent_does_not_keep_other_fields_from_being_stored()
    {
        var tree = new Branch { Child = new() };
        Assert.Contains("\"tax@field\":19", Encoding.UTF8.GetString(Json.Serialize(tree).Span), StringComparison.Ordinal);
        tree.Child.Raise();
        Assert.Equal(21, Back(tree).Child!.Raise());
    }

    [Fact]
    public void A_changed_helper_does_not_reset_the_other_fields()
    {
        Assert.Equal("""{"used@field":true}""", Encoding.UTF8.GetString(Json.Serialize(new WithPet().Use()).Span));

        var stored = """{"used@field":true,"helper@field":{"rate":1}}"""u8.ToArray();
        Assert.True(Json.Deserialize<WithPet>(stored)!.IsUsed());
        Assert.Throws<NotSupportedException>(() => Json.Deserialize<WithRates>(stored));
    }

    [Fact]
    public void An_ordinary_value_is_read_without_a_further_pass()
    {
        var stored = Json.Serialize(Enumerable.Range(0, 100).Select(static n => new Dog($"a_b@{n}", n)).ToList());
        Assert.InRange(
            AllocatedBy(() => Json.Deserialize<List<Dog>>(stored)),
            0,
            AllocatedBy(() => JsonSerializer.Deserialize<List<Dog>>(stored.Span, JsonSerializerOptions.Web)) * 1.1);

        static double AllocatedBy(Action read)
        {
            read();
            var before = GC.GetAllocatedBytesForCurrentThread();
            read();
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public void Text_is_escaped_as_in_ordinary_JSON()
    {
        var text = string.Concat(Enumerable.Range(0, 0x800).Select(char.ConvertFromUtf32)) + "\U0001F600";
        var value = text.ToDictionary(static letter => $"{(int)letter}{(char.IsSurrogate(letter) ? 'x' : letter)}", static _ => "");
        value["all"] = text;
        Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(value), Json.Serialize(value).ToArray());
        Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(value, Relaxed), new JsonValueSerializer(Relaxed).Serialize(value).ToArray());
    }

    [Theory]
    [InlineData("""{"items":[{"firstName":"Ada"}]}""")]
    [InlineData("""{"items":[{"first_name":"Ada"}]}""")]
    [InlineData("""{ "items" : [ { "_first_name" : "Ada" } ] }""")]
    public void A_name_matches_whichever_side_has_the_underscores(string stored)
    {
        var bytes = Encoding.UTF8.GetBytes(stored);
        Assert.Equal("Ada", Json.Deserialize<Dictionary<string, Snake?[]>>(bytes)!["items"][0]?.FirstName);
        Assert.Equal("Ada", Json.Deserialize<Dictionary<string, Camel[]>>(bytes)!["items"][0].FirstName);
    }

    [Fact]
    public void Names_match_without_case_and_underscores()
    {
        var stored = """{"lines":[{"balance@field":100,"first_name":"Ada","_limit":3,"note@field":"n"}]}"""u8.ToArray();
        var read = Json.Deserialize<Dictionary<string, Renamed[]>>(stored)!["lines"][0];
        Assert.Equal((100, "Ada", 3, "n"), (read.ShowBalance(), read.FirstName, read.Limit, read.Note));
    }

    [Fact]
    public void What_a_setter_has_wired_up_stays_shared()
    {
        var read = Back(new Catalog { Items = [new() { Price = 1 }] });
        read.RaiseFirst();
        Assert.Equal(2, read.Items[0].Price);
    }

    [Fact]
    [Trait("Check", "true")]
    public void A_mutable_object_that_is_referred_to_twice_comes_back_as_one()
    {
        var item = new Item();
        var twice = Back(new[] { item, new(), item }, """[{"price":0,"@shared":1},{"price":0},{"price":0,"@shared":1}]""");
        Assert.Equal([0, 1, 0], twice.Select(one => Array.IndexOf(twice, one)));

        List<Item> items = [item];
        var lists = Back(new TwoLists(items, items), """{"one":[{"price":0}],"other":[{"price":0}],"one@shared":1,"other@shared":1}""");
        Assert.Same(lists.One, lists.Other);

        var selection = Back(new Selection().Choose(item));
        Assert.Same(selection.Items[0], selection.ShowChosen());
        Refused(new[] { items, items }, "separate copy");
    }

    [Fact]
    public void Copies_that_another_writer_has_made_different_stay_apart()
    {
        var read = Json.Deserialize<Item[]>("""[{"price":1,"@shared":1},{"price":2,"@shared":1}]"""u8.ToArray())!;
        Assert.Equal([1, 2], read.Select(static one => one.Price));
    }

    [Fact]
    public void A_private_field_that_cannot_be_stored_is_refused()
    {
        Refused(Keeper<Type>.Of(typeof(int)), "Keeper.kept");
        Refused(Keeper<Func<int>>.Of(static () => 1), "Keeper.kept");
        Refused(Keeper<Random>.Of(new(1)), "Keeper.kept");
        Refused(Keeper<Lazy<int>>.Of(new(5)), "Keeper.kept");
        Refused(new Viewing().Add(1), "separate copy");
        Refused(new Box<ReadOnlyMemory<char>>("\ud800".AsMemory()), "surrogate");
    }

    [Fact]
    public void A_cached_hash_code_is_never_stored()
    {
        var hashed = new Hashed();
        Back(new HashSet<Hashed> { hashed }, """[{"code":"a"}]""");
        Refused(hashed, "Hashed.hash");
    }

    [Fact]
    public void A_subscription_to_a_member_must_be_restored() =>
        Refused(new Listening { Items = { 1 } }, "Listening.Items.CollectionChanged");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_long_chain_of_records_is_refused_without_being_followed(bool hasOwnOptions)
    {
        var json = hasOwnOptions ? new JsonValueSerializer(new()) : Json;
        var (edit, secret) = (new Edit(null, 0), new SecretEdit());
        for (var i = 0; i < 1_000_000; i++)
        {
            edit = new(edit, i);
            secret = secret.Next();
        }

        AssertCheapRefusal(() => json.Serialize(edit));
        AssertCheapRefusal(() => json.Serialize(secret));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_value_far_past_the_limit_is_refused_in_bounded_memory(bool hasOwnOptions)
    {
        var json = hasOwnOptions ? new JsonValueSerializer(new()) : Json;
        var text = new string('ä', 30_000_000);
        var bytes = new byte[60_000_000];
        var doubled = new Pair(null, null);
        for (var i = 0; i < 24; i++)
        {
            doubled = new(doubled, doubled);
        }

        AssertCheapRefusal(() => json.Serialize(new Box<string>(text)));
        AssertCheapRefusal(() => json.Serialize(JsonValue.Create(text)));
        AssertCheapRefusal(() => MultiDcClientValueExtensions.Write(text, json, JsonSerializerOptions.Default.GetTypeInfo<string>()));
        AssertCheapRefusal(() => json.Serialize(new Box<byte[]>(bytes)));
        AssertCheapRefusal(() => json.Serialize(Enumerable.Range(0, 20_000_000)));
        AssertCheapRefusal(() => json.Serialize(doubled));
        Assert.Equal(KeyLimits.MaxValueBytes, json.Serialize(new string('a', KeyLimits.MaxValueBytes - 2)).Length);
    }

    private static void AssertCheapRefusal(Action write)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var refusal = Record.Exception(write);
        Assert.True(refusal is ArgumentException or JsonException, $"{refusal}");
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 32 * KeyLimits.MaxValueBytes);
    }

    private sealed record Edit(Edit? Previous, int Number);

    private sealed record TwoLists(List<Item> One, List<Item> Other);

    private sealed record Pair(Pair? Left, Pair? Right);

    private sealed record SecretEdit
    {
        private SecretEdit? previous;

        public SecretEdit Next() => new() { previous = this };
    }

    private sealed class Coupon
    {
        private bool used;

        public string Code { get; set; } = "a";

        public bool TryUse() => !used && (used = true);
    }

    private sealed class Invoice
    {
        private int tax = 19;
        private int fee = 5;
        private int rebate = 7;

        public int Fee => fee;

        public double Rebate => rebate / 100.0;

        public int ShowTax() => tax;
    }

    private sealed class LaterInvoice
    {
        private int tax = 21;
        private int fee = 6;
        private int rebate = 8;

        public int Fee => fee;

        public double Rebate => rebate / 100.0;

        public int ShowTax() => tax;
    }

    private sealed class Branch
    {
        private Branch? parent;
        private int tax = 19;

        public Branch? Child
        {
            get;
            set
            {
                field = value;
                value?.parent = this;
            }
        }

        public int Raise() => parent is null ? 0 : ++tax;
    }

    private sealed class WithPet
    {
        private readonly ITrained helper = new Dog("Rex", 1);
        private bool used;

        public WithPet Use()
        {
            used = helper.Tricks > 0;
            return this;
        }

        public bool IsUsed() => used;
    }

    private sealed class WithRates
    {
        private readonly Rates helper = Rates.Usual;
        private bool used;

        public bool TryUse() => !used && (used = helper.Rate > 0);
    }

    private sealed class Rates
    {
        private Rates() => Rate = 2;

        public static Rates Usual { get; } = new();

        public int Rate { get; }
    }

    [JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
    private record struct Snake(string FirstName);

    private sealed record Camel(string FirstName);

    private sealed record Renamed(string FirstName)
    {
        private int _balance = 1;

        public int Limit { get; set; }

        public string? Note { get; set; }

        public int ShowBalance() => _balance;
    }

    private sealed class Item
    {
        public int Price { get; set; }
    }

    private sealed class Catalog
    {
        private Item? first;

        public List<Item> Items
        {
            get;
            set
            {
                field = value;
                first = value.FirstOrDefault();
            }
        } = [];

        public void RaiseFirst() => first!.Price++;
    }

    private sealed class Selection
    {
        private Item? chosen;

        public List<Item> Items { get; set; } = [];

        public Selection Choose(Item item)
        {
            Items.Add(chosen = item);
            return this;
        }

        public Item? ShowChosen() => chosen;
    }

    private sealed class Viewing
    {
        private readonly List<int> numbers = [];

        public Viewing() => View = numbers.AsReadOnly();

        public ReadOnlyCollection<int> View { get; }

        public Viewing Add(int number)
        {
            numbers.Add(number);
            return this;
        }
    }

    private sealed class Hashed
    {
        private int hash;

        public string Code { get; set; } = "a";

        public override bool Equals(object? obj) => obj is Hashed other && other.Code == Code;

        public override int GetHashCode() => hash != 0 ? hash : hash = Code.GetHashCode(StringComparison.Ordinal) | 1;
    }

    private sealed class Listening
    {
        public Listening() => Items.CollectionChanged += (_, _) => Changes++;

        public ObservableCollection<int> Items { get; } = [];

        public int Changes { get; set; }
    }

    private sealed class Keeper<T>
    {
        private T? kept;

        [JsonIgnore]
        public bool IsEmpty => kept is null;

        public static Keeper<T> Of(T value) => new() { kept = value };
    }
}
