using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Operations;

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
    public async Task A_scan_shows_no_part_of_a_batch_that_follows_its_first_result()
    {
        await Store.Client.AlterKeyspaceAsync("default", new() { TurnsTransactionsOn = true });
        await Task.WhenAll(Enumerable.Range(100, 100).Select(number => WriteAsync(Old, $"{number}", "ada", total: 1)));
        await WriteAsync(Old.Storage(), Id("large"), "purchase", new() { Total = 1, Note = new('x', 1_500_000) });
        var (empty, full) = (await ValueWithTotalAsync(0), await ValueWithTotalAsync(3));

        var total = 0L;
        await foreach (var grain in Queries.ScanAsync<PurchaseGrain, Purchase>())
        {
            if (total == 0)
            {
                WriteOperation[] transfer = [Do.Put(KeyOf("100"), full), Do.Put(KeyOf("199"), empty), Do.Put(KeyOf("large"), empty)];
                await Keyspace.WriteAsync(BatchOperation.Of([], transfer));
            }

            total += grain.State.Total;
        }

        Assert.Equal(101, total);
    }

    [Fact]
    public async Task Lists_show_no_part_of_a_batch_that_follows_their_first_result()
    {
        // All keys are in the same shard, so they need several pages.
        await Store.Client.CreateKeyspaceAsync("one", 1);
        var keyspace = Store.Client.Keyspace("one");
        await Task.WhenAll(Enumerable.Range(10_000, 2500).Select(number => keyspace.PutAsync(KeyOf($"{number}"), "1:{}")));
        var silo = Silo(
            static silo => silo.AddMultiDcGrainStorageAsDefault(static options => options.Keyspace = "one"), "MultiDc:Application=shop");
        var inspector = new GrainInspector(new ClientKeyspace(keyspace), new("shop"), TimeProvider.System);

        Assert.Equal(2500, await CountAsync(silo.GetRequiredService<IGrainQueries>().ListAsync<PurchaseGrain>(), renamed: "10000"));
        Assert.Equal(2500, await CountAsync(inspector.ListGrainsAsync(null, null, default), renamed: "10001"));

        async Task<int> CountAsync<T>(IAsyncEnumerable<T> grains, string renamed)
        {
            var count = 0;
            await foreach (var _ in grains)
            {
                if (count++ == 0)
                {
                    await keyspace.WriteAsync(BatchOperation.Of([], [Do.Delete(KeyOf(renamed)), Do.Put(KeyOf($"z{renamed}"), "1:{}")]));
                }
            }

            return count;
        }
    }

    [Fact]
    public async Task Pages_read_only_as_far_as_they_are_enumerated()
    {
        await Task.WhenAll(Enumerable.Range(100, 100).Select(number => WriteAsync(Old, $"{number}", "ada")));

        await using var scan = Queries.ScanPagedAsync<PurchaseGrain, Purchase>().GetAsyncEnumerator();
        Assert.True(await scan.MoveNextAsync());
        await WriteAsync(Old, "199", "bob");
        var customers = new List<string?>();
        while (await scan.MoveNextAsync())
        {
            customers.Add(scan.Current.State.Customer);
        }

        Assert.Equal((99, "bob"), (customers.Count, customers[^1]));
        Assert.Equal([Id("100"), Id("101")], await Queries.ListPagedAsync<PurchaseGrain>().Take(2).ToArrayAsync());
    }

    [Fact]
    public async Task A_scan_joins_the_parts_of_a_large_state_and_fails_if_one_is_missing()
    {
        await WriteAsync(Old.Storage(), Id("ada"), "purchase", new() { Note = new('x', 1_500_000) });
        await Old.Storage().SetAsync(Id("ada"), "tea", "purchase-2");

        Assert.Equal(1_500_000, (await Queries.ScanAsync<PurchaseGrain, Purchase>().SingleAsync()).State.Note!.Length);

        await Keyspace.DeleteAsync((await Keyspace.ScanAsync($"{KeyOf("ada")}/").FirstAsync()).KeyText());
        var failure = await Assert.ThrowsAsync<OrleansException>(() => KeysOfAsync(Queries.ScanAsync<PurchaseGrain, Purchase>()));
        Assert.Contains("is missing or was changed", failure.Message);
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

    private static string KeyOf(string grain) => $"shop/state/{{purchase/{grain}}}/purchase";

    private async Task<string> ValueWithTotalAsync(long total)
    {
        await WriteAsync(Old, "pattern", "ada", total);
        var value = await Keyspace.GetStringAsync(KeyOf("pattern"));
        await Keyspace.DeleteAsync(KeyOf("pattern"));
        return value!;
    }
}
