using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Orleans.EventSourcing.StateStorage;
using Orleans.Serialization;
using Orleans.Transactions;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>A write keeps the stored members that its version of the class does not have, or fails.</summary>
[Trait("Tier", "quick")]
public sealed class UnknownMemberTests : TwoVersionTests
{
    private static readonly DateTimeOffset Issued = new DateTimeOffset(Given.Noon).ToOffset(TimeSpan.FromHours(5.5));

    public static TheoryData<StoredAs> Forms => [.. Enum.GetValues<StoredAs>()];

    [Theory, MemberData(nameof(Forms))]
    public async Task They_follow_their_objects_through_several_writes(StoredAs form)
    {
        await CreateCustomerAsync(form);
        var state = await ReadAsync<V1.Customer>(Old);
        var customer = state.State!;
        customer.Name = "Ada L.";
        customer.Friends[1].Name = "Cy Jr.";
        customer.Friends.Insert(0, new() { Name = "new" });
        await WriteAsync(Old, state);
        customer.Partner = customer.Friends[1];
        customer.Friends.RemoveAt(1);
        await WriteAsync(Old, state);
        await RequireFormAsync(form);

        var read = (await ReadAsync<V2.Customer>(New)).State!;
        Assert.Equal(("Ada L.", "1", "2", null), (read.Name, read.Phone, read.Partner!.Phone, read.Family["son"].Phone));
        Assert.Equal([("new", "none"), ("Cy Jr.", "3")], read.Friends.Select(static one => (one.Name, one.Phone)));
        Assert.Same(read.Friends[1], read.BestFriend);
        Assert.Same(read.Card, read.Family["son"].Card);
        RequireCard(read.Card!);
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task A_copy_that_takes_the_place_of_an_object_inherits_them(StoredAs form)
    {
        await CreateCustomerAsync(form);
        var state = await ReadAsync<V1.Customer>(Old);
        var son = state.State!.Family["son"] with { Name = "Dan Jr." };
        state.State = state.State with { Name = "Ada L.", Family = new() { ["daughter"] = new(), ["son"] = son } };
        await WriteAsync(Old, state);

        var read = (await ReadAsync<V2.Customer>(New)).State!;
        Assert.Equal(("1", null, "none"), (read.Phone, read.Family["son"].Phone, read.Family["daughter"].Phone));
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task A_write_fails_if_an_item_may_have_been_changed_or_replaced(StoredAs form)
    {
        await CreateCustomerAsync(form);
        var before = await StoredAsync();
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(
            () => ChangeAsync<V1.Customer>(Old, static one => one.Friends[0] = one.Friends[0] with { Name = "Bo Jr." }));
        Assert.Contains(form == StoredAs.Binary ? "[Id(5)]" : "Phone", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, await StoredAsync());
    }

    [Fact]
    public async Task They_move_from_ordinary_JSON_into_an_exact_copy()
    {
        var card = NewCard();
        await CreateAsync(New, new V2.Customer { Phone = "2027-01-02T09:00:00.50+05:30", Card = card, Partner = new() { Phone = null } });
        await ChangeAsync<V1.Customer>(Old, static one => one.Photo = new byte[1]);
        await ChangeAsync<V1.Customer>(Old, static one => one.Name = "Ada");
        await RequireFormAsync(StoredAs.Exact);

        var read = (await ReadAsync<V2.Customer>(New)).State!;
        Assert.Equal(("2027-01-02T09:00:00.50+05:30", null), (read.Phone, read.Partner!.Phone));
        RequireCard(read.Card!);
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task A_transaction_keeps_them_in_the_copies_that_it_prepares(StoredAs form)
    {
        Form = form;
        await CreateAsync(New, new TransactionalStateRecord<V2.Customer> { CommittedState = NewCustomer(), CommittedSequenceId = 1 });
        var state = await ReadAsync<TransactionalStateRecord<V1.Customer>>(Old);
        var prepared = CopyOf(state.State!.CommittedState);
        prepared.Name = "Ada L.";
        state.State = new() { CommittedState = state.State.CommittedState, CommittedSequenceId = 1 };
        state.State.PendingStates.Add(new() { SequenceId = 2, State = prepared });
        await WriteAsync(Old, state);
        Assert.Equal("1", (await ReadAsync<TransactionalStateRecord<V2.Customer>>(New)).State!.PendingStates[0].State.Phone);

        // The next transaction is prepared and committed in one write.
        var next = CopyOf(prepared);
        next.Friends.RemoveAt(0);
        state.State = new() { CommittedState = next, CommittedSequenceId = 3 };
        await WriteAsync(Old, state);
        var read = (await ReadAsync<TransactionalStateRecord<V2.Customer>>(New)).State!.CommittedState;
        Assert.Equal(("Ada L.", "1", "3"), (read.Name, read.Phone, Assert.Single(read.Friends).Phone));
        Assert.Same(read.Friends[0], read.BestFriend);
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task A_journal_keeps_them_in_the_copy_that_it_writes(StoredAs form)
    {
        Form = form;
        await CreateAsync(New, new GrainStateWithMetaData<V2.Customer>(NewCustomer()));
        var state = await ReadAsync<GrainStateWithMetaData<V1.Customer>>(Old);
        var next = new GrainStateWithMetaDataAndETag<V1.Customer>(CopyOf(state.State!.State)) { ETag = state.ETag };
        next.StateAndMetaData.State.Family["son"].Name = "Dan Jr.";
        await WriteAsync(Old, next);

        var read = (await ReadAsync<GrainStateWithMetaData<V2.Customer>>(New)).State!.State;
        Assert.Equal(("1", "2", "Dan Jr.", null), (read.Phone, read.Friends[0].Phone, read.Family["son"].Name, read.Family["son"].Phone));
    }

    [Fact]
    public async Task A_struct_keeps_them_unless_it_cannot_be_told_from_another()
    {
        await CreateAsync(New, new List<V2.Money> { new(1, "EUR"), new(2, "USD") });
        await ChangeAsync<List<V1.Money>>(Old, static all => all.Reverse());
        Assert.Equal([new(2, "USD"), new(1, "EUR")], (await ReadAsync<List<V2.Money>>(New)).State);

        await ChangeAsync<List<V2.Money>>(New, static all => all.Add(new(1, "CHF")));
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => ChangeAsync<List<V1.Money>>(Old, static all => all.Reverse()));
    }

    [Fact]
    public async Task A_struct_in_the_binary_format_fails_the_write()
    {
        Form = StoredAs.Binary;
        await CreateAsync(New, new List<V2.Money> { new(1, "EUR") });
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => ChangeAsync<List<V1.Money>>(Old, static all => all.Add(new(2))));
    }

    [Fact]
    public async Task A_member_that_is_declared_as_ignored_is_removed()
    {
        await CreateAsync(New, new V2.Account { Phone = "123" });
        await ChangeAsync<V1.Account>(Old, static one => one.Name = "Ada");
        Assert.DoesNotContain("Phone", await StoredAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Name":"Ada","Rate":0.10000000000000000000000001}""")]
    [InlineData(" {\r\n  \"Name\": \"Жа\",\n  \"Rate\": 0.10000000000000000000000001\n}")]
    public async Task JSON_of_other_writers_keeps_them_to_the_last_digit(string json)
    {
        await Keyspace.PutAsync(Key, $"1:{json}");
        await ChangeAsync<V1.Account>(Old, static one => one.Name = "Bo");
        Assert.Contains("\"Rate\":0.10000000000000000000000001", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_converter_adds_to_an_object_is_not_one_of_them()
    {
        await CreateAsync(Old, new Tagged());
        await ChangeAsync<Tagged>(Old, static one => one.Account.Name = "Ada");
        Assert.Equal("Ada", (await ReadAsync<Tagged>(Old)).State!.Account.Name);

        await Keyspace.PutAsync(Key, """1: {"Account":{"Name":"Ada","Rate":1,"kind":"account"}}""");
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => ChangeAsync<Tagged>(Old, static _ => { }));
        Assert.Contains("Rate", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Clearing_a_state_removes_them()
    {
        await CreateCustomerAsync(StoredAs.Json);
        var state = await ReadAsync<V1.Customer>(Old);
        await Old.Storage().ClearStateAsync(Name, Given.Ada, state);
        await WriteAsync(Old, state);
        Assert.Equal("none", (await ReadAsync<V2.Customer>(New)).State!.Phone);
    }

    private static V2.Card NewCard() => new() { Limit = 0.1234567890123456789012345678m, Issued = Issued, Tags = ["old"], Level = 0 };

    private static void RequireCard(V2.Card card)
    {
        Assert.Equal((NewCard().Limit, Issued, Issued.Offset), (card.Limit, card.Issued, card.Issued.Offset));
        Assert.Equal(("old", 0), (Assert.Single(card.Tags), card.Level));
    }

    private V1.Customer CopyOf(V1.Customer customer) => Old.GetRequiredService<DeepCopier>().Copy(customer)!;

    private V2.Customer NewCustomer()
    {
        var customer = new V2.Customer { Name = "Ada", Phone = "1", Card = NewCard() };
        customer.Friends = [new() { Name = "Bo", Phone = "2" }, new() { Name = "Cy", Phone = "3" }];
        customer.Family["son"] = new() { Name = "Dan", Phone = null, Card = customer.Card };
        customer.BestFriend = customer.Friends[1];
        if (Form == StoredAs.Exact)
        {
            customer.Photo = new byte[1];
        }

        return customer;
    }

    private async Task CreateCustomerAsync(StoredAs form)
    {
        Form = form;
        await CreateAsync(New, NewCustomer());
        await RequireFormAsync(form);
    }

    internal sealed class Tagged
    {
        [JsonConverter(typeof(Tagging))]
        public V1.Account Account { get; set; } = new();
    }

    internal sealed class Tagging : JsonConverter<V1.Account>
    {
        public override void WriteJson(JsonWriter writer, V1.Account? value, JsonSerializer serializer)
        {
            var json = JObject.FromObject(value!);
            json.Add("kind", "account");
            json.WriteTo(writer);
        }

        public override V1.Account ReadJson(JsonReader reader, Type type, V1.Account? existing, bool hasExisting, JsonSerializer serializer)
        {
            var account = new V1.Account();
            serializer.Populate(JObject.Load(reader).CreateReader(), account);
            return account;
        }
    }
}
