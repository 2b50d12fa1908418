using System.Text;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries;
using MultiDc.OrleansProviders.Queries.Runtime;

namespace MultiDc.OrleansProviders.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class IndexTests : QueryTests
{
    [Fact]
    public async Task A_query_waits_for_the_build_and_then_fails_as_not_ready()
    {
        await WriteAsync(Old, "1", "ada");
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => FindAsync("ada"));
        Assert.Equal(RejectionReason.NotReady, refusal.Reason);
        Assert.Contains("'by-customer.1' is not ready: its build has not begun", refusal.Message);

        Time.Meanwhile = () => KeepUpAsync(New);
        Assert.Equal(["1"], await FindAsync("ada"));
    }

    [Fact]
    public async Task The_writes_of_a_version_without_the_index_are_found_before_and_after_their_repair()
    {
        await WriteAsync(New, "1", "ada");
        await WriteAsync(New, "2", "ada");
        await KeepUpAsync(New);
        await WriteAsync(Old, "1", "bob");
        await WriteAsync(Old, "2", "ada");
        await WriteAsync(Old, "3", "ada");
        Assert.Equal(3, await CountAsync("m"));
        Assert.Equal(["2", "3"], await FindAsync("ada"));
        Assert.Equal(["1"], await FindAsync("bob"));

        await KeepUpAsync(New);
        Assert.Equal(0, await CountAsync("m"));
        Assert.Equal(["2", "3"], await FindAsync("ada"));
        Assert.Equal(["2", "3", "1"], await KeysOfAsync(Queries.FindRangeAsync(ByCustomer, null, null)));
        Assert.Equal(new(Missing: 0, Obsolete: 1), await AuditAsync(New));
        Assert.Equal(3, await CountAsync("e"));
    }

    [Fact]
    public async Task A_deleted_entry_causes_a_rebuild()
    {
        await WriteAsync(New, "1", "ada");
        await KeepUpAsync(New);
        await Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix(Prefix));
        Assert.Contains("it is being built", (await Assert.ThrowsAsync<MultiDcRejectedException>(() => FindAsync("ada"))).Message);
        await KeepUpAsync(New);
        Assert.Equal(["1"], await FindAsync("ada"));
    }

    [Fact]
    public async Task Too_many_marks_make_queries_wait()
    {
        await KeepUpAsync(New);
        await WriteAsync(Old, "0", "ada");
        var stored = (await Keyspace.GetStringAsync("shop/state/{purchase/0}/purchase"))!;
        await Task.WhenAll(Enumerable.Range(1, 4999).Select(at => Keyspace.PutAsync($"shop/state/{{purchase/{at}}}/purchase", stored)));
        Assert.Equal(5000, (await FindAsync("ada")).Length);
        await WriteAsync(Old, "last", "ada");
        Assert.Contains("more than 5000 states", (await Assert.ThrowsAsync<MultiDcRejectedException>(() => FindAsync("ada"))).Message);
        await KeepUpAsync(New);
        Assert.Equal(5001, (await FindAsync("ada")).Distinct().Count());
    }

    [Fact]
    public async Task Any_text_is_found_exactly()
    {
        var hundred = new string('x', 100);
        string[] customers = ["", "a", "A", "a/", "a/b", "{a}", "a}{", "ж", "😀", "\uFFFD", "\0", hundred, hundred + "a", hundred + "b"];
        await KeepUpAsync(New);
        foreach (var (at, customer) in customers.Index())
        {
            await WriteAsync(at % 2 == 0 ? New : Old, $"{at}", customer);
        }

        await WriteAsync(New, "null", null);
        foreach (var (at, customer) in customers.Index())
        {
            Assert.Equal([$"{at}"], await FindAsync(customer));
        }

        Assert.Empty(await FindAsync("\uD800"));
        foreach (var (from, before) in customers.SelectMany(from => customers.Select(before => (from, before))))
        {
            var expected = customers.Where(one => Compare(one, from) >= 0 && Compare(one, before) < 0);
            var found = await Queries.FindRangeAsync(ByCustomer, from, before).Select(static one => one.State.Customer!).ToArrayAsync();
            Assert.Equal(expected.Order(StringComparer.Ordinal), found.Order(StringComparer.Ordinal));
        }

        static int Compare(string one, string other) => Encoding.UTF8.GetBytes(one).SequenceCompareTo(Encoding.UTF8.GetBytes(other));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_pages_of_a_range_have_every_grain_once_and_in_order(bool descending)
    {
        await KeepUpAsync(New);
        var totals = Enumerable.Range(0, 900).Select(static at => (long)(at * 7 % 301) - 150).ToArray();
        await Task.WhenAll(totals.Select((total, at) => WriteAsync(at % 10 == 0 ? Old : New, $"{at}", null, total)));
        var whole = await Queries.FindRangeAsync(ByTotal, -120, 130, descending).ToArrayAsync();
        var expected = totals.Where(static total => total is >= -120 and < 130);
        Assert.Equal(descending ? expected.OrderDescending() : expected.Order(), whole.Select(static one => one.State.Total));

        List<StoredGrain<Purchase>> paged = [];
        while (await Queries.FindRangeAsync(ByTotal, -120, 130, descending, paged.LastOrDefault()?.Cursor).Take(50).ToArrayAsync()
            is [_, ..] page)
        {
            paged.AddRange(page);
        }

        Assert.Equal(whole.Select(static one => one.Id), paged.Select(static one => one.Id));
        Assert.Throws<ArgumentException>(() => Queries.FindAsync(ByCustomer, "ada", whole[0].Cursor));
        Assert.Throws<ArgumentException>(() => Queries.FindAsync(ByCustomer, "ada", "1.?"));
    }

    [Fact]
    public async Task A_query_continues_after_a_rebuild_between_its_pages()
    {
        await Task.WhenAll(Enumerable.Range(0, 900).Select(at => WriteAsync(New, $"{at}", "ada")));
        await KeepUpAsync(New);
        Time.Meanwhile = () => KeepUpAsync(New);
        HashSet<GrainId> found = [];
        await foreach (var purchase in Queries.FindAsync(ByCustomer, "ada"))
        {
            Assert.True(found.Add(purchase.Id));
            if (found.Count == 1)
            {
                await Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix(Prefix));
            }
        }

        Assert.Equal(900, found.Count);
    }

    [Fact]
    public async Task A_selector_that_throws_prevents_the_write_and_fails_queries_until_the_state_is_corrected()
    {
        var refusal = await Assert.ThrowsAsync<OrleansException>(() => WriteAsync(New, "1", "poison"));
        Assert.Contains("'by-customer.1'", refusal.Message);
        Assert.IsType<FormatException>(refusal.InnerException);
        Assert.Empty(await KeysAsync());

        await WriteAsync(Old, "1", "poison");
        Assert.Contains("'shop/state/{purchase/1}/purchase' makes the selector of the index throw: no customer", await KeepUpAsync(New));
        Assert.Contains("{purchase/1}", (await Assert.ThrowsAsync<OrleansException>(() => FindAsync("ada"))).Message);
        Assert.Contains("{purchase/1}", (await Assert.ThrowsAsync<OrleansException>(() => Queries.WaitForIndexAsync(ByCustomer))).Message);
        await WriteAsync(New, "1", "ada");
        Assert.Equal(0, await CountAsync("m"));
        Assert.Equal(["1"], await FindAsync("ada"));
    }

    [Fact]
    public async Task The_value_comes_from_the_stored_state()
    {
        var index = new GrainIndex<PurchaseGrain, Purchase, string>("by-note", static purchase => purchase.NotStored ?? purchase.Note);
        var app = Version(silo => silo.AddMultiDcGrainIndex(index).Services
            .Configure<MultiDcStorageOptions>("Default", static options => options.GrainStorageSerializer = new PlainJson()));
        await KeepUpAsync(app);
        await WriteAsync(app.Storage(), Id("1"), "purchase", new() { Note = "stored", NotStored = "lost" });
        Assert.Equal(["1"], await KeysOfAsync(app.GetRequiredService<IGrainQueries>().FindAsync(index, "stored")));
    }

    [Fact]
    public async Task A_large_state_is_indexed()
    {
        await KeepUpAsync(New);
        await WriteAsync(New.Storage(), Id("1"), "purchase", new() { Customer = "ada", Note = new('x', 2_500_000) });
        Assert.Equal(0, await CountAsync("m"));
        Assert.Equal(2_500_000, (await Queries.FindAsync(ByCustomer, "ada").SingleAsync()).State.Note!.Length);
    }

    [Fact]
    public async Task More_failing_states_than_a_query_accepts_marks_are_reported_too()
    {
        await WriteAsync(Old, "0", "poison");
        await KeepUpAsync(New);
        var stored = (await Keyspace.GetStringAsync("shop/state/{purchase/0}/purchase"))!;
        await Task.WhenAll(Enumerable.Range(1, 5100).Select(at => Keyspace.PutAsync($"shop/state/{{purchase/{at}}}/purchase", stored)));

        Assert.Contains("selector", (await Assert.ThrowsAsync<OrleansException>(() => FindAsync("ada"))).Message);
        Assert.Contains("selector", (await Assert.ThrowsAsync<OrleansException>(() => Queries.WaitForIndexAsync(ByCustomer))).Message);
    }

    [Fact]
    public async Task An_interrupted_audit_continues_and_keeps_its_counts()
    {
        await Task.WhenAll(Enumerable.Range(0, 100).Select(at => WriteAsync(New, $"{at}", "ada")));
        await KeepUpAsync(New);
        await Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix("shop/state/"));
        var index = IndexOf(New);
        var audit = new IndexAudit(index.Definition, index.Storage.Shards);

        // Each shard needs three pages, so an audit that started over would never finish.
        var pages = 0;
        Faults.OnRead = (_, key) => key.Span[^1] == '/' && ++pages % 7 == 0 ? RejectionReason.Unavailable : null;
        var failures = 0;
        while (await Record.ExceptionAsync(() => audit.RunAsync(default)) is not null)
        {
            Assert.InRange(++failures, 1, 20);
        }

        Assert.NotEqual(0, failures);
        Assert.Equal(new(Missing: 0, Obsolete: 100), await audit.RunAsync(default));
    }

    [Fact]
    public async Task A_query_reads_only_a_few_megabytes_ahead()
    {
        var note = new string('x', 900_000);
        await KeepUpAsync(New);
        foreach (var at in Enumerable.Range(0, 60))
        {
            await WriteAsync(New.Storage(), Id($"{at}"), "purchase", new() { Customer = "ada", Note = note });
        }

        await Queries.WaitForIndexAsync(ByCustomer);
        var reads = 0;
        Faults.OnRead = (_, key) =>
        {
            Interlocked.Add(ref reads, key.Span.StartsWith("shop/state/"u8) ? 1 : 0);
            return null;
        };
        Assert.Equal(33, await Queries.FindAsync(ByCustomer, "ada").Take(33).CountAsync());
        Assert.Equal(32 + 9, reads);
    }

    [Fact]
    public async Task The_same_name_for_another_state_is_never_taken_for_the_index()
    {
        await KeepUpAsync(New);
        var other = new GrainIndex<PurchaseGrain, Basket, string>("by-customer", static basket => basket.Item);
        var app = Version(silo => silo.AddMultiDcGrainIndex(other));
        await app.Storage().SetAsync(Id("1"), "tea", "basket");
        var query = app.GetRequiredService<IGrainQueries>().FindAsync(other, "tea");
        await Assert.ThrowsAsync<MultiDcRejectedException>(async () => await query.ToArrayAsync());
        await KeepUpAsync(app);
        Assert.Equal(Id("1"), (await query.SingleAsync()).Id);
    }

    [Fact]
    public async Task Another_silo_continues_a_build()
    {
        var note = new string('x', 100_000);
        await Task.WhenAll(Enumerable.Range(0, 80).Select(
            at => WriteAsync(Old.Storage(), Id($"{at}"), "purchase", new() { Customer = "ada", Note = note })));
        Faults.OnWrite = static (_, operation) =>
            operation is TrackOperation { Step: TrackerStep.Complete } ? WriteFault.RequestLost : null;

        // Pages with values hold only a few of these states.
        var added = IndexOf(New);
        var index = added.Definition with { States = added.Definition.States with { HasSiblings = false } };
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(
            () => new IndexUpkeep(index, added.Storage.Shards).RunAsync(mayBeStale: false, default));
        Faults.OnWrite = null;

        var selected = 0;
        var counting = index with
        {
            Select = state =>
            {
                Interlocked.Increment(ref selected);
                return index.Select(state);
            },
        };
        await new IndexUpkeep(counting, added.Storage.Shards).RunAsync(mayBeStale: false, default);
        Assert.InRange(selected, 1, 3 * 70);
        Assert.Equal(80, (await FindAsync("ada")).Length);
        Assert.Equal(0, await CountAsync("b"));
    }

    [Fact]
    public async Task A_transaction_over_several_shards_cannot_write_an_indexed_state()
    {
        await KeepUpAsync(New);
        await Store.Client.AlterKeyspaceAsync("default", new() { TurnsTransactionsOn = true });
        var states = Enumerable.Range(0, 8).Select(static at => $"shop/state/{{purchase/{at}}}/purchase").ToArray();
        foreach (var state in states)
        {
            var steps = Enumerable.Range(0, 8).Select(static at => $"{at}").Append(state).Select(static key => Do.Put(key, "1:{}"));
            var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => Keyspace.BatchAsync(steps));
            Assert.Equal(RejectionReason.InvalidArgument, refusal.Reason);
            Assert.Contains("indexed grain", refusal.Message);
        }

        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public void An_index_that_cannot_work_is_refused_at_startup()
    {
        Assert.Throws<ArgumentException>(() => new GrainIndex<PurchaseGrain, Purchase, string>("a.b", static one => one.Note));
        Assert.Throws<ArgumentException>(() => new GrainIndex<PurchaseGrain, Purchase, double>("total", static one => one.Total));
        Assert.Contains("same name", Refusal(static silo => silo.AddMultiDcGrainIndex(ByTotal).AddMultiDcGrainIndex(Numbered("by-total"))));
        Assert.Contains("at most 8", Refusal(static silo =>
            Array.ForEach([.. "123456789"], digit => silo.AddMultiDcGrainIndex(Numbered($"{digit}")))));
        Assert.Contains("transactional", Refusal(static silo => silo.AddMultiDcGrainIndex(
            new GrainIndex<Unhosted.TransactionalGrain<Purchase>, Purchase, long>("total", static one => one.Total))));

        static GrainIndex<PurchaseGrain, Purchase, long> Numbered(string name) => new(name, static one => one.Total);

        string Refusal(Action<ISiloBuilder> configure) => Assert.Throws<OrleansConfigurationException>(
            Version(configure).GetServices<IConfigurationValidator>().OfType<IndexLifecycle>().Single().ValidateConfiguration).Message;
    }
}
