using Microsoft.Extensions.DependencyInjection;
using MultiDc.Comparison.Queries;
using MultiDc.OrleansProviders;

namespace MultiDc.Comparison.Interfaces;

/// <summary>One caller finds a customer's orders through an index, beside an index in PostgreSQL.</summary>
internal static class QueryInterface
{
    // Half of them belong to customers with few orders, and half to customers with many.
    private const int Orders = 10_000;
    private const int Few = 10;
    private const int Many = 1000;

    public static async Task<List<Load>> PrepareAsync(Stage stage)
    {
        var own = new MultiDcQuerySystem(
            Stage.NextPort(),
            services => services.ConfigureAll<MultiDcStorageOptions>(options => options.ConnectionString = stage["multidc"]));
        var peer = new AdoNetQuerySystem(Stage.NextPort(), stage["postgres"], stage["postgres"]);
        return [.. await FillAsync(Load.MultiDc, stage.Keep(own)), .. await FillAsync("PostgreSQL", stage.Keep(peer))];
    }

    private static async Task<Load[]> FillAsync(string name, QuerySystem system)
    {
        await system.StartAsync();
        await system.FillAsync(FewOrdersGrain.Name, 0, Orders, static order => CustomerOf(order / 2, order % 2 == 0 ? Few : Many));
        await system.DeclareAsync(FewOrdersGrain.Name);
        await system.BuildAsync(FewOrdersGrain.Name);
        return [LoadOf(Few), LoadOf(Many)];

        Load LoadOf(int wanted) => Load.OfCallers(new("Query", $"{wanted:N0} of {Orders:N0}"), name, callers: 1, async _ =>
        {
            var found = await system.FindAsync(FewOrdersGrain.Name, CustomerOf(Random.Shared.Next(Orders / 2), wanted));
            Load.Require(found == wanted, "a query has found a wrong number of orders");
        });
    }

    private static string CustomerOf(int order, int ordersOfCustomer) => $"{ordersOfCustomer}-{order / ordersOfCustomer}";
}
