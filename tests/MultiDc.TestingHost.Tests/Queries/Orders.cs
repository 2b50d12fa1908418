using MultiDc.Client;
using MultiDc.OrleansProviders;

namespace MultiDc.TestingHost.Tests.Queries;

#region order
public sealed class Order
{
    public string? Customer { get; set; }

    public decimal Total { get; set; }

    public string? Currency { get; set; }
}
#endregion

#region indexes
public static class OrderIndexes
{
    public static readonly GrainIndex<OrderGrain, Order, string> ByCustomer = new("by-customer", order => order.Customer);
    public static readonly GrainIndex<OrderGrain, Order, decimal?> ByTotal = new("by-total", order => order.Total);
}
#endregion

public interface IOrderGrain : IGrainWithStringKey
{
    Task PlaceAsync(string customer, decimal total);

    Task CancelAsync();

    Task MigrateAsync();
}

[GlobalGrain]
public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrderGrain
{
    public Task PlaceAsync(string customer, decimal total)
    {
        order.State = new() { Customer = customer, Total = total };
        return order.WriteStateAsync();
    }

    public Task CancelAsync() => order.ClearStateAsync();

    #region migrate one
    public async Task MigrateAsync()
    {
        DeactivateOnIdle();   // so that a large migration does not fill the memory
        if (order.RecordExists)   // the order may have been deleted since the scan read it
        {
            order.State.Currency ??= "EUR";
            await order.WriteStateAsync();
        }
    }
    #endregion
}

internal static class OrderMigration
{
    #region migrate all
    public static async Task MigrateOrdersAsync(IGrainQueries queries, IGrainFactory grains, MultiDcKeyspace keyspace)
    {
        const string Progress = "shop/migrations/currency";
        var cursor = await keyspace.GetStringAsync(Progress);
        await foreach (var orders in queries.ScanPagedAsync<OrderGrain, Order>(after: cursor).Chunk(20))
        {
            var outdated = orders.Where(order => order.State.Currency is null);
            await Task.WhenAll(outdated.Select(order => grains.GetGrain<IOrderGrain>(order.Id).MigrateAsync()));
            await keyspace.PutAsync(Progress, orders[^1].Cursor);
        }
    }
    #endregion
}
