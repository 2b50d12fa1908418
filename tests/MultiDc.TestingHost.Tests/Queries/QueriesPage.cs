using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders;

namespace MultiDc.TestingHost.Tests.Queries;

/// <summary>The queries of docs/develop/queries.md, which must give the same answers with both test hosts.</summary>
internal static class QueriesPage
{
    public static void AddIndexes(ISiloBuilder silo)
    {
        #region add
        silo.AddMultiDcGrainIndex(OrderIndexes.ByCustomer).AddMultiDcGrainIndex(OrderIndexes.ByTotal);
        #endregion
    }

    public static async Task RunInThreeDatacentersAsync(MultiDcTestCluster cluster)
    {
        var shop = await cluster.StartApplicationAsync("orders", AddIndexes);
        var queries = shop.ServicesIn("dc2").GetRequiredService<IGrainQueries>();
        await queries.WaitForIndexAsync(OrderIndexes.ByCustomer).WaitAsync(TransactionWorkloads.Patience);
        await shop.GrainsIn("dc1").GetGrain<IOrderGrain>("1").PlaceAsync("ada", 30);
        await RunAsync(queries, shop.GrainsIn("dc3"));

        var attempts = cluster.Options.Datacenters.Select(name => AssignAsync(shop.GrainsIn(name), name, "Shared@Example.com"));
        var winner = cluster.Options.Datacenters.Zip(await Task.WhenAll(attempts)).Single(static attempt => attempt.Second).First;
        var users = await queries.ScanAsync<UserGrain, User>().ToListAsync();
        Assert.Equal([$"{winner} shared@example.com"], users.Select(static user => $"{user.Id.Key} {user.State.Email}"));
    }

    /// <summary>Expects only the order "1", which ada has placed for 30.</summary>
    public static async Task RunAsync(IGrainQueries queries, IGrainFactory grains)
    {
        await queries.WaitForIndexAsync(OrderIndexes.ByTotal).WaitAsync(TransactionWorkloads.Patience);
        await grains.GetGrain<IOrderGrain>("2").PlaceAsync("bob", 100);
        await grains.GetGrain<IOrderGrain>("3").PlaceAsync("ada", 500);
        await grains.GetGrain<IOrderGrain>("4").PlaceAsync("Ada", 120);
        await grains.GetGrain<IOrderGrain>("5").PlaceAsync("ada", 7);

        #region list
        var ids = await queries.ListAsync<OrderGrain>().ToListAsync();

        var revenue = 0m;
        await foreach (var order in queries.ScanAsync<OrderGrain, Order>())
        {
            revenue += order.State.Total;
        }
        #endregion

        Assert.Equal(["1", "2", "3", "4", "5"], ids.Select(static id => id.Key.ToString()));
        Assert.Equal(757, revenue);

        #region ranges
        var medium = await queries.FindRangeAsync(OrderIndexes.ByTotal, from: 100, before: 500).ToListAsync();
        var largest = await queries.FindRangeAsync(OrderIndexes.ByTotal, from: null, before: null, descending: true).Take(3).ToListAsync();
        #endregion

        Assert.Equal(["2", "4"], KeysOf(medium));
        Assert.Equal(["3", "4", "2"], KeysOf(largest));

        List<string> pages = [];
        string? cursor = null;
        do
        {
            const int PageSize = 2;
            #region paging
            var page = await queries.FindAsync(OrderIndexes.ByCustomer, "ada", after: cursor).Take(PageSize).ToListAsync();
            var next = page.Count == PageSize ? page[^1].Cursor : null;
            #endregion

            pages.Add(string.Join(' ', KeysOf(page)));
            cursor = next;
        }
        while (cursor is not null && pages.Count < 5);
        Assert.Equal(["1 3", "5"], pages);

        #region find
        await foreach (var order in queries.FindAsync(OrderIndexes.ByCustomer, "ada"))
        {
            await grains.GetGrain<IOrderGrain>(order.Id).CancelAsync();
        }
        #endregion

        Assert.Equal(["2", "4"], KeysOf(await queries.FindRangeAsync(OrderIndexes.ByTotal, null, null).ToListAsync()));
    }

    public static Emails EmailsOf(IGrainFactory grains) => new(grains, "the secret of this application"u8.ToArray());

    public static Task<bool> AssignAsync(IGrainFactory grains, string userId, string address) =>
        EmailsOf(grains).AssignAsync(userId, address);

    public static async Task DeleteUserAsync(IGrainFactory grains, string userId, string address)
    {
        var emails = EmailsOf(grains);

        #region delete
        await grains.GetGrain<IUserGrain>(userId).DeleteAsync();
        await emails.ClearAsync(address);
        #endregion
    }

    private static IEnumerable<string> KeysOf(List<StoredGrain<Order>> orders) => orders.Select(static order => order.Id.Key.ToString());
}
