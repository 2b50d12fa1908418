using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Tests.Silos;
using MultiDc.Ring;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Queries;

/// <summary>Indexes in running silos, with MultiDc in memory.</summary>
[Trait("Tier", "cluster")]
public sealed class RunningIndexTests : QueryTests
{
    [Fact]
    public async Task A_silo_builds_and_repairs_its_index_and_each_write_is_one_batch()
    {
        await WriteAsync(Old, "earlier", "ada");
        var faults = new ClientFaults();
        await using var app = await StartAsync(faults, "default");
        var queries = app.Services.GetRequiredService<IGrainQueries>();
        await queries.WaitForIndexAsync(ByCustomer).WaitAsync(TimeSpan.FromMinutes(2));
        await WriteAsync(Old, "1", "ada");
        await UntilAsync(async () => await CountAsync("m") == 0, app.Log.Warnings);

        var steps = new ConcurrentQueue<string>();
        faults.OnWrite = (_, operation) =>
        {
            if (operation is BatchOperation batch && batch.Key.Span.IndexOf("{purchase/1}"u8) >= 0)
            {
                steps.Enqueue(string.Join(' ', batch.Then.Select(Describe)));
            }

            return null;
        };
        var grain = app.Grains.GetGrain<IPurchaseGrain>("1");
        await grain.SetAsync("ada", 1);
        await grain.SetAsync("ada", 2);
        await grain.SetAsync("bob");
        Assert.Equal(["earlier"], await KeysOfAsync(queries.FindAsync(ByCustomer, "ada")));
        await grain.ReadAsync();
        await grain.SetAsync(null);
        Assert.Equal(["+state +e -m", "+state", "+state -e +e", "+state -e -m"], steps);

        await grain.SetAsync("ada");
        await grain.ClearAsync();
        Assert.Equal(1, await CountAsync("e"));
        await app.StopAsync();
        Assert.Equal(0, await Keyspace.CountAsync("shop/index/workers/"));

        static string Describe(WriteOperation step)
        {
            var parts = System.Text.Encoding.UTF8.GetString(step.Key.Span).Split('/');
            return (step is PutOperation ? "+" : "-") + (parts[1] == "state" ? "state" : parts[3]);
        }
    }

    [Fact]
    public async Task A_grain_whose_transactional_state_was_only_read_is_not_listed()
    {
        await using var app = await StartAsync(new(), "default", static silo => silo.UseTransactions());
        await app.Grains.GetGrain<IListedPurseGrain>("written").AddAsync(1);
        Assert.Equal(0, await app.Grains.GetGrain<IListedPurseGrain>("mistyped").GetAsync());

        Assert.NotEqual(0, await Keyspace.CountAsync("shop/state/{listed-purse/mistyped}"));
        var listed = await app.Services.GetRequiredService<IGrainQueries>().ListAsync<ListedPurseGrain>().ToArrayAsync();
        Assert.Equal("written", Assert.Single(listed).Key.ToString());
    }

    [Fact]
    public async Task The_first_start_of_a_build_audits_the_index()
    {
        await Task.WhenAll(Enumerable.Range(0, 300).Select(at => WriteAsync(Old, $"{at}", "ada")));
        await WriteAsync(Old, "last", "bob");
        await KeepUpAsync(New);

        // The sample does not reach this state.
        var index = IndexOf(New).Definition;
        await Keyspace.WriteAsync(index.Maintain([], [Do.Delete(index.EntryOf(new Purchase { Customer = "bob" }, "{purchase/last}")!)]));
        Assert.Empty(await FindAsync("bob"));

        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        await using var app = await StartAsync(new(), "default", silo => silo.AddMultiDcGrainIndex(ByCustomer).Services
            .Configure<MultiDcStorageOptions>("Default", options => options.Time = time));
        await UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(500));
                return Task.FromResult(IndexOf(app.Services).Current.Number == 1);
            },
            app.Log.Warnings);
        await KeepUpAsync(app.Services);
        Assert.Equal(["last"], await KeysOfAsync(app.Services.GetRequiredService<IGrainQueries>().FindAsync(ByCustomer, "bob")));
    }

    [Fact]
    public async Task Each_construction_of_a_generic_class_has_its_own_grains_and_indexes()
    {
        GrainIndex<LabelGrain<int>, Purchase, string> ofNumbers = new("numbers", static label => label.Customer);
        GrainIndex<LabelGrain<Purchase[]>, Purchase, string> ofArrays = new("arrays", static label => label.Customer);
        await using var app = await StartAsync(
            new(), "default", silo => silo.AddMultiDcGrainIndex(ofNumbers).AddMultiDcGrainIndex(ofArrays));
        var queries = app.Services.GetRequiredService<IGrainQueries>();
        await Task.WhenAll(queries.WaitForIndexAsync(ofNumbers), queries.WaitForIndexAsync(ofArrays)).WaitAsync(TimeSpan.FromMinutes(2));

        var number = app.Grains.GetGrain<ILabelGrain<int>>(-7, "a/b");
        var array = app.Grains.GetGrain<ILabelGrain<Purchase[]>>(-7, "a/b");
        var text = app.Grains.GetGrain<ILabelGrain<string>>(-7, "a/b");
        await Task.WhenAll(number.SetAsync("ada", 1), array.SetAsync("ada", []), text.SetAsync("ada", "note"));

        Assert.Equal(number.GetGrainId(), (await queries.FindAsync(ofNumbers, "ada").SingleAsync()).Id);
        Assert.Equal(array.GetGrainId(), (await queries.FindAsync(ofArrays, "ada").SingleAsync()).Id);
        Assert.Equal(text.GetGrainId(), await queries.ListAsync<LabelGrain<string>>().SingleAsync());
        Assert.Equal("note", (await queries.ScanAsync<LabelGrain<string>, Purchase>().SingleAsync()).State.Note);
    }

    [Fact]
    public async Task A_silo_does_not_start_with_an_index_in_a_range_keyspace()
    {
        await Store.Client.CreateKeyspaceAsync(new KeyspaceDescriptor("ranges", 1, default) { Partitioning = Partitioning.Range });
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(new(), "ranges"));
        Assert.Contains("needs a keyspace whose keys are distributed by hash", failure.ToString());
    }

    private Task<AppHost> StartAsync(ClientFaults faults, string keyspace) =>
        StartAsync(faults, keyspace, static silo => silo.AddMultiDcGrainIndex(ByCustomer));

    private Task<AppHost> StartAsync(ClientFaults faults, string keyspace, Action<ISiloBuilder> addIndexes) => AppHost.StartAsync(builder =>
    {
        builder.Services.AddSingleton(Store.CreateClient(faults));
        builder.UseOrleans(silo => addIndexes(silo.UseLocalhostClustering().WithClusterGrains().AddMultiDcGrainStorageAsDefault(options =>
        {
            options.Application = "shop";
            options.Keyspace = keyspace;
        })));
    });
}
