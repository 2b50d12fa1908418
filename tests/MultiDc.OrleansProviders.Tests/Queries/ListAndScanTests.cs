namespace MultiDc.OrleansProviders.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class ListAndScanTests : QueryTests
{
    [Fact]
    public async Task Each_grain_is_listed_once_whatever_its_key_and_its_states()
    {
        GrainId[] grains =
        [
            Id("ada"), Id("ada2"), Id("{a/b}%\n ж+😀"), Id("%%"), GrainId.Create(GrainType.Create("purchase"), new IdSpan([0xFF, 0x2F])),
        ];
        foreach (var grain in grains)
        {
            await WriteAsync(Old.Storage(), grain, "purchase", new() { Note = new('x', grain == grains[0] ? 1_500_000 : 1) });
            await Old.Storage().SetAsync(grain, "tea", "basket");
        }

        await Old.Storage().SetAsync(GrainId.Create("purchase2", "other"), "tea");
        var listed = await Queries.ListAsync<PurchaseGrain>().ToArrayAsync();
        Assert.Equal(grains.Order(), listed.Order());
        Assert.Equal(listed[2..], await Queries.ListAsync<PurchaseGrain>(listed[1]).ToArrayAsync());

        var scanned = await Queries.ScanAsync<PurchaseGrain, Purchase>().ToArrayAsync();
        Assert.Equal(listed, scanned.Select(static one => one.Id));
        Assert.Equal(1_500_000, scanned.Single(one => one.Id == grains[0]).State.Note!.Length);
        foreach (var (at, one) in scanned.Index())
        {
            var rest = Queries.ScanAsync<PurchaseGrain, Purchase>(after: one.Cursor);
            Assert.Equal(listed[(at + 1)..], await rest.Select(static one => one.Id).ToArrayAsync());
        }
    }

    [Fact]
    public async Task States_in_two_storages_are_merged()
    {
        var app = Version(static silo => silo.AddMultiDcGrainStorage("other", static options => options.Application = "other"));
        foreach (var (key, storage) in new[] { ("a", "other"), ("b", "Default"), ("b", "other"), ("c", "Default"), ("d", "other") })
        {
            await WriteAsync(app.Storage(storage), GrainId.Create("twostorages", key), storage == "other" ? "two" : "one", new());
        }

        var queries = app.GetRequiredService<IGrainQueries>();
        var listed = await queries.ListAsync<Unhosted.TwoStoragesGrain>().ToArrayAsync();
        Assert.Equal("abcd", string.Concat(listed.Select(static id => id.Key)));
        Assert.Equal(["b", "c"], await KeysOfAsync(queries.ScanAsync<Unhosted.TwoStoragesGrain, Purchase>("one")));
        var ambiguous = Assert.Throws<InvalidOperationException>(() => queries.ScanAsync<Unhosted.TwoStoragesGrain, Purchase>());
        Assert.Contains("specify stateName", ambiguous.Message);
    }

    [Fact]
    public async Task An_id_that_is_stored_as_a_hash_fails_the_query_and_is_named()
    {
        await WriteAsync(Old, new('k', 700), "ada");
        var failure = await Assert.ThrowsAsync<OrleansException>(async () => await Queries.ListAsync<PurchaseGrain>().ToArrayAsync());
        Assert.Contains("shop/state/{purchase/kkk", failure.Message);

        // Here the hash also replaces the end of the type's name.
        var lengthy = GrainId.Create("a-grain-type-whose-name-is-longer-than-forty-characters", new('k', 700));
        await WriteAsync(Old.Storage(), lengthy, "state", new());
        await Assert.ThrowsAsync<OrleansException>(() => KeysOfAsync(Queries.ScanAsync<Unhosted.LongNameGrain, Purchase>()));
    }

    [Fact]
    public async Task An_unreadable_state_fails_the_scan_and_is_named()
    {
        await Keyspace.PutAsync("shop/state/{purchase/ada}/purchase", "1:{broken");
        var failure = await Assert.ThrowsAsync<OrleansException>(() => KeysOfAsync(Queries.ScanAsync<PurchaseGrain, Purchase>()));
        Assert.Contains("'shop/state/{purchase/ada}/purchase' cannot be deserialized", failure.Message);
    }

    [Fact]
    public void What_cannot_be_exact_is_refused()
    {
        var copying = Silo(
            static silo => silo.AddMultiDcGrainStorageAsDefault(static options => options.CopyFrom = "former")
                .AddMultiDcGrainStorage("former", static options => options.Application = "former"),
            "MultiDc:Application=shop");
        Assert.Contains("CopyFrom", Refusal(() => copying.GetRequiredService<IGrainQueries>().ListAsync<PurchaseGrain>()));
        Assert.Contains("not its interface", Refusal(() => Queries.ListAsync<IPurchaseGrain>()));
        Assert.Contains("not a MultiDc grain storage", Refusal(() => Queries.ListAsync<Unhosted.TwoStoragesGrain>()));
        Assert.Contains("transactional", Refusal(() => Queries.ScanAsync<Unhosted.TransactionalGrain<Purchase>, Purchase>()));
        Assert.Contains("'basket' (Basket)", Refusal(() => Queries.ScanAsync<PurchaseGrain, string>()));
        Assert.Contains("AddMultiDcGrainIndex", Refusal(() => Old.GetRequiredService<IGrainQueries>().FindAsync(ByCustomer, "ada")));

        static string Refusal(Func<object> query) => Assert.Throws<InvalidOperationException>(query).Message;
    }
}
