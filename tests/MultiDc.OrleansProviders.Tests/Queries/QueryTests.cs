using MultiDc.OrleansProviders.Queries;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Queries;

/// <summary>Gives each test two versions of an application. No silo runs, so the test decides when an index is built or repaired.</summary>
public abstract class QueryTests : ProviderTests
{
    protected static readonly GrainIndex<PurchaseGrain, Purchase, string> ByCustomer = new(
        "by-customer", static purchase => purchase.Customer == "poison" ? throw new FormatException("no customer") : purchase.Customer);

    protected static readonly GrainIndex<PurchaseGrain, Purchase, long> ByTotal = new("by-total", static purchase => purchase.Total);

    protected QueryTests()
    {
        Old = Version(static _ => { });
        New = Version(static silo => silo.AddMultiDcGrainIndex(ByCustomer).AddMultiDcGrainIndex(ByTotal));
    }

    /// <summary>The version without indexes.</summary>
    protected IServiceProvider Old { get; }

    protected IServiceProvider New { get; }

    protected IGrainQueries Queries => New.GetRequiredService<IGrainQueries>();

    /// <summary>The prefix of the copy of <see cref="ByCustomer"/>.</summary>
    protected string Prefix => IndexOf(New).Definition.Keys.Prefix;

    private protected HurriedTime Time { get; } = new();

    protected static GrainId Id(string key) => GrainId.Create("purchase", key);

    protected static Task WriteAsync(IServiceProvider version, string key, string? customer, long total = 0) =>
        WriteAsync(version.Storage(), Id(key), "purchase", new() { Customer = customer, Total = total });

    protected static async Task WriteAsync(IGrainStorage storage, GrainId grain, string name, Purchase purchase)
    {
        var state = new GrainState<Purchase>();
        await storage.ReadStateAsync(name, grain, state);
        state.State = purchase;
        await storage.WriteStateAsync(name, grain, state);
    }

    protected static async Task<string[]> KeysOfAsync(IAsyncEnumerable<StoredGrain<Purchase>> found) =>
        await found.Select(static one => one.Id.Key.ToString()!).ToArrayAsync();

    /// <summary>Builds and repairs the indexes of a version. Returns what cannot be indexed.</summary>
    protected static async Task<string?> KeepUpAsync(IServiceProvider version)
    {
        string? unreadable = null;
        foreach (var index in version.GetRequiredService<GrainIndexes>().All)
        {
            var upkeep = new IndexUpkeep(index.Definition, index.Storage.Shards);
            await upkeep.RunAsync(mayBeStale: false, default);
            unreadable ??= (await upkeep.RunAsync(mayBeStale: false, default)).Unreadable;
        }

        return unreadable;
    }

    private protected static AddedIndex IndexOf(IServiceProvider version) => version.GetRequiredService<GrainIndexes>().All[0];

    private protected static Task<AuditRecord?> AuditAsync(IServiceProvider version)
    {
        var index = IndexOf(version);
        return new IndexAudit(index.Definition, index.Storage.Shards).RunAsync(default);
    }

    protected IServiceProvider Version(Action<ISiloBuilder> configure) => Silo(
        silo => configure(silo.AddMultiDcGrainStorageAsDefault(options => options.Time = Time)), "MultiDc:Application=shop");

    protected Task<string[]> FindAsync(string customer) => KeysOfAsync(Queries.FindAsync(ByCustomer, customer));

    protected Task<long> CountAsync(string kind) => Keyspace.CountAsync($"{Prefix}{kind}/");
}
