using Newtonsoft.Json;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>A stored value stays the same when an initializer, the spelling of a name or an enum changes.</summary>
[Trait("Tier", "quick")]
public sealed class ChangedClassTests : TwoVersionTests
{
    [Theory]
    [InlineData(StoredAs.Json)]
    [InlineData(StoredAs.Binary)]
    public async Task A_private_field_keeps_the_initial_value_with_which_it_was_stored(StoredAs form)
    {
        Form = form;
        await CreateAsync(Old, new V1.Rate());
        await RequireFormAsync(StoredAs.Json);
        Assert.Equal("19 1", (await ReadAsync<V2.Rate>(New)).State!.Describe());
        await ChangeAsync<V2.Rate>(New, static _ => { });
        Assert.Equal("19 1", (await ReadAsync<V2.Rate>(New)).State!.Describe());
    }

    [Theory]
    [InlineData(false, "19 1")]
    [InlineData(true, "19 2")]
    public async Task A_private_field_keeps_what_a_constructor_with_arguments_has_given_it(bool isFood, string expected)
    {
        await CreateAsync(Old, new V1.Receipt(new(5), isFood));
        await RequireFormAsync(StoredAs.Json);
        Assert.Equal(expected, (await ReadAsync<V2.Receipt>(New)).State!.Describe());
    }

    [Fact]
    public async Task A_new_member_of_a_binary_state_is_not_translated_when_it_replaces_another()
    {
        Form = StoredAs.Binary;
        await CreateAsync(Old, new V1.Shipment { Status = V1.Status.Paid, Weight = 3 });
        await RequireFormAsync(StoredAs.Binary);

        // The initial value Sent has the number that the stored state calls Paid.
        var failure = await Assert.ThrowsAsync<Newtonsoft.Json.JsonSerializationException>(() => ReadAsync<V2.Shipment>(New));

        Assert.Contains("both its members and the numbers of an enum", failure.Message);
    }

    [Fact]
    public async Task A_zero_stays_in_a_converted_enum_in_a_struct_and_behind_a_setter()
    {
        await CreateAsync(Old, new V1.Defaults());
        await RequireFormAsync(StoredAs.Json);
        var read = (await ReadAsync<V2.Defaults>(New)).State!;
        Assert.Equal((V2.Status.Open, (0, 0), 0), (read.Status, read.Size, read.Seats));
    }

    [Fact]
    public async Task An_object_outlives_the_ignored_or_removed_member_under_which_it_was_stored()
    {
        V1.Player ada = new() { Name = "Ada" }, cy = new() { Name = "Cy" };
        var bo = new V1.Player { Name = "Bo", Mentor = ada };
        ada.Mentor = bo;
        await CreateAsync(Old, new V1.Team { Captain = ada, Keeper = cy, Players = [bo, cy, ada, bo] });
        await ChangeAsync<V2.Team>(New, static team => Assert.Equal(["Bo", "Cy", "Ada", "Bo"], team.Players.Select(one => one?.Name)));

        var read = (await ReadAsync<V1.Team>(Old)).State!;
        Assert.Null(read.Captain);
        Assert.Same(read.Players[1], read.Keeper);
        Assert.Same(read.Players[2], read.Players[0].Mentor);
        Assert.Same(read.Players[3], read.Players[2].Mentor);
    }

    [Theory]
    [InlineData(StoredAs.Json)]
    [InlineData(StoredAs.Binary)]
    public async Task An_enum_in_a_member_of_type_object_keeps_its_name_in_the_state(StoredAs form)
    {
        Form = form;
        await CreateAsync(Old, new List<object> { V1.Status.Sent });
        Assert.Contains("Sent=2", await StoredAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public async Task A_name_matches_without_its_underscores(int balance)
    {
        var invoice = new V1.Invoice();
        invoice.Pay(balance);
        await CreateAsync(Old, invoice);
        Assert.Equal($"19 19 5 {balance}", (await ReadAsync<V2.Invoice>(New)).State!.Describe());
    }

    [Theory]
    [InlineData(StoredAs.Json)]
    [InlineData(StoredAs.Exact)]
    public async Task A_property_can_become_a_private_field_with_a_getter(StoredAs form)
    {
        await CreateAsync(Old, new V1.Wallet { Balance = 100, Cards = ["gold"], Note = form == StoredAs.Exact ? "\uD83D" : null });
        await RequireFormAsync(form);
        await ChangeAsync<V2.Wallet>(New, static wallet => wallet.Pay(30));
        var read = (await ReadAsync<V1.Wallet>(Old)).State!;
        Assert.Equal((70, "gold"), (read.Balance, Assert.Single(read.Cards)));
    }

    [Theory]
    [InlineData(StoredAs.Json)]
    [InlineData(StoredAs.Binary)]
    public async Task An_enum_keeps_its_names_when_its_numbers_change(StoredAs form)
    {
        Form = form;
        await CreateAsync(New, new V2.Order(V2.Status.Paid, V2.Rights.Share | V2.Rights.Write, [V2.Status.Draft, V2.Status.Open]));
        await ChangeAsync<V1.Order>(Old, static order =>
        {
            Assert.Equal((V1.Status.Paid, V1.Rights.Write), (order.Status, order.Rights & (V1.Rights.Read | V1.Rights.Write)));
            Assert.False(Enum.IsDefined(order.History[0]));
            order.History.Add(V1.Status.Sent);
        });
        await RequireFormAsync(form);

        var read = (await ReadAsync<V2.Order>(New)).State!;
        Assert.Equal((V2.Status.Paid, V2.Rights.Share | V2.Rights.Write), (read.Status, read.Rights));
        Assert.Equal([V2.Status.Draft, V2.Status.Open, V2.Status.Sent], read.History);
    }

    [Fact]
    public async Task A_list_of_enums_keeps_its_names_and_is_still_read_by_Orleans()
    {
        await CreateAsync(Old, new List<V1.Status> { V1.Status.Sent });
        Assert.Equal([V2.Status.Sent], (await ReadAsync<List<V2.Status>>(New)).State);
        var orleans = Old.GetRequiredService<IGrainStorageSerializer>();
        Assert.Equal([V1.Status.Sent], orleans.Deserialize<List<V1.Status>>(new(await StoredBytesAsync())));
    }

    [Fact]
    public async Task A_class_that_rejects_other_members_does_not_get_the_names_as_one()
    {
        await CreateAsync(Old, new Strict(V1.Status.Sent));
        Assert.Equal(V1.Status.Sent, (await ReadAsync<Strict>(Old)).State!.Status);
    }

    [Fact]
    [Trait("Check", "true")]
    public async Task Initial_fields_enums_and_kept_members_match_their_golden_file()
    {
        List<string> stored = [];
        await AddAsync(new V1.Rate());
        await AddAsync(new V1.Order(V1.Status.Paid, V1.Rights.Read, []));
        await AddAsync(V1.Status.Paid);
        await AddAsync((new V1.Invoice(), V1.Status.Paid));
        await Keyspace.PutAsync(Key, """1: {"Name":"Ada","Rate":0.10}""");
        await ChangeAsync<V1.Account>(Old, static one => one.Name = "\uD83D");
        stored.Add(await StoredAsync());

        var file = Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/state-versions-1.txt");
        var text = string.Join("\n\n", stored) + "\n";
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            await File.WriteAllTextAsync(file, text);
        }

        Assert.Equal((await File.ReadAllTextAsync(file)).ReplaceLineEndings("\n"), text);

        async Task AddAsync<T>(T state)
        {
            await CreateAsync(Old, state);
            stored.Add(await StoredAsync());
            await Keyspace.DeleteAsync(Key);
        }
    }

    [JsonObject(MissingMemberHandling = MissingMemberHandling.Error)]
    internal sealed record Strict(V1.Status Status);
}
