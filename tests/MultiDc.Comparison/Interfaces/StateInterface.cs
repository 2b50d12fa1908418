using Microsoft.Extensions.DependencyInjection;
using MultiDc.Comparison.Etcd;
using MultiDc.Traffic.Application;
using Orleans.Serialization.Configuration;
using Orleans.Storage;

namespace MultiDc.Comparison.Interfaces;

/// <summary>Each method returns the sum of the order's quantities.</summary>
[Alias("MultiDc.Comparison.IStoredOrderGrain")]
internal interface IStoredOrderGrain : IGrainWithStringKey
{
    Task<int> CreateAsync(int lines);

    /// <summary>Adds 1 to one quantity, and writes the state.</summary>
    Task<int> ChangeAsync();

    /// <summary>Reads the state from the store, as an activation does.</summary>
    Task<int> ReadAsync();
}

internal sealed class StoredOrderGrain([PersistentState("order")] IPersistentState<Order> order) : Orleans.Grain, IStoredOrderGrain
{
    private int Sum => order.State.Lines.Sum(static line => line.Quantity);

    public async Task<int> CreateAsync(int lines)
    {
        order.State = Order.Create(lines);
        await order.WriteStateAsync();
        return Sum;
    }

    public async Task<int> ChangeAsync()
    {
        order.State.Lines[Random.Shared.Next(order.State.Lines.Count)].Quantity++;
        await order.WriteStateAsync();
        return Sum;
    }

    public async Task<int> ReadAsync()
    {
        order.State = new();
        await order.ReadStateAsync();
        return Sum;
    }
}

/// <summary>Writes and reads of the state of global grains, beside plain grains on other providers.</summary>
internal static class StateInterface
{
    public const string Postgres = "ADO.NET on PostgreSQL";

    private static readonly OrderSize Small = new(1, "0.5 kB");
    private static readonly OrderSize Large = new(75, "20 kB");

    public static async Task<List<Load>> PrepareAsync(Stage stage)
    {
        List<Load> loads = [];
        foreach (var (system, grains) in await StartSilosAsync(stage))
        {
            foreach (var size in (OrderSize[])[Small, Large])
            {
                var orders = await CreateOrdersAsync(system, grains, size);
                loads.AddRange(orders.Writes, orders.Reads);
            }
        }

        return loads;
    }

    /// <summary>Only the writes of the large state, and also on etcd.</summary>
    public static async Task<List<Load>> PrepareUpdatesAsync(Stage stage)
    {
        var silos = await StartSilosAsync(stage);
        var etcd = stage.KeepDisposable(new EtcdClient(new(stage["etcd"])));
        silos["etcd"] = await stage.StartGrainsAsync(typeof(StoredOrderGrain), silo => AllowOrders(silo).Services.AddSingleton(etcd)
            .AddSingleton<IGrainStorage, EtcdGrainStorage>());
        var orders = await Task.WhenAll(silos.Select(static silo => CreateOrdersAsync(silo.Key, silo.Value, Large)));
        return [.. orders.Select(static one => one.Writes)];
    }

    private static async Task<Dictionary<string, IGrainFactory>> StartSilosAsync(Stage stage) => new()
    {
        [Load.MultiDc] = await stage.StartGrainsAsync(typeof(StoredOrderGrain), static silo => silo
            .AddMultiDcGrainStorageAsDefault().UseMultiDcGlobalGrains(static global => global.AllApplicationGrains = true)),
        [Postgres] = await stage.StartGrainsAsync(typeof(StoredOrderGrain), silo => AllowOrders(silo)
            .AddAdoNetGrainStorageAsDefault(options =>
            {
                options.Invariant = "Npgsql";
                options.ConnectionString = stage["postgres"];
            })),
    };

    // Orleans' own serializer reads only the types that it knows.
    private static ISiloBuilder AllowOrders(ISiloBuilder silo) =>
        silo.Configure<TypeManifestOptions>(static types => types.AddAllowedAssembly(typeof(Order).Assembly));

    private static async Task<OrderLoads> CreateOrdersAsync(string system, IGrainFactory factory, OrderSize size)
    {
        var grains = Enumerable.Range(0, Load.Callers).Select(one => factory.GetGrain<IStoredOrderGrain>($"{size.Lines}-{one}")).ToArray();
        var sums = await Task.WhenAll(grains.Select(grain => grain.CreateAsync(size.Lines)));
        var writes = Load.OfCallers(new("State: write", size.Json), system, Load.Callers, ChangeAsync);
        return new(
            writes with { VerifyAsync = () => Load.ForEachAsync(Load.Callers, ReadAsync) },
            Load.OfCallers(new("State: read", size.Json), system, Load.Callers, ReadAsync));

        async Task ChangeAsync(int caller) => Load.Require(await grains[caller].ChangeAsync() == ++sums[caller], "a change was lost");

        async Task ReadAsync(int caller) => Load.Require(await grains[caller].ReadAsync() == sums[caller], "a write was lost");
    }

    private sealed record OrderSize(int Lines, string Json);

    private sealed record OrderLoads(Load Writes, Load Reads);
}
