using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using Orleans.Storage;

namespace MultiDc.Upgrade.Client;

[GenerateSerializer, Alias("Order")]
internal sealed record Order([property: Id(0)] string? Customer, [property: Id(1)] long Total);

internal interface IOrderGrain : IGrainWithStringKey
{
    Task SetAsync(Order order);
}

internal sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrderGrain
{
    public Task SetAsync(Order next)
    {
        order.State = next;
        return order.WriteStateAsync();
    }
}

/// <summary>An application with orders. One version has two indexes, and the other knows nothing of them.</summary>
internal sealed class OrderSilo(IServiceProvider services)
{
    private const int Customers = 20;
    private const int Writers = 4;

    private static readonly GrainIndex<OrderGrain, Order, string> ByCustomer = new("by-customer", static order => order.Customer);
    private static readonly GrainIndex<OrderGrain, Order, long> ByTotal = new("by-total", static order => order.Total);

    private volatile bool isLoading;
    private Task load = Task.CompletedTask;
    private int written;

    /// <summary>Runs the commands on standard input, and answers each with the command, a tab and the result.</summary>
    public static async Task RunAsync(HostApplicationBuilder builder, int port, bool hasIndexes)
    {
        builder.Configuration["MultiDc:Application"] = "shop";
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(port, gatewayPort: 0).AddMultiDcGrainStorageAsDefault();

            // Each version runs as a cluster of its own.
            silo.Configure<MultiDcGlobalGrainOptions>(static options => options.AllApplicationGrains = false);
            if (hasIndexes)
            {
                silo.AddMultiDcGrainIndex(ByCustomer).AddMultiDcGrainIndex(ByTotal);
            }
        });
        using var host = builder.Build();
        await host.StartAsync();
        var application = new OrderSilo(host.Services);
        while (await Task.Run(Console.ReadLine) is { } command)
        {
            Console.WriteLine($"{command}\t{await application.ExecuteAsync(command)}");
        }

        await host.StopAsync();
    }

    private static string CustomerOf(int number) => $"{{ж/{number % Customers}}}";

    private async Task<string> ExecuteAsync(string command)
    {
        switch (command.Split(' '))
        {
            case ["fill", var count]:
                await Parallel.ForAsync(
                    0, int.Parse(count), new ParallelOptions { MaxDegreeOfParallelism = 64 },
                    async (number, _) => await SetAsync($"{number}", new(CustomerOf(number), number - 100)));
                return "";
            case ["set", var key, var customer]:
                await SetAsync(key, new(customer, 0));
                return "";
            case ["load", var count]:
                isLoading = true;
                load = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => WriteAtRandomAsync(int.Parse(count))));
                return "";
            case ["written"]:
                return $"{Volatile.Read(ref written)}";
            case ["rest"]:
                isLoading = false;
                await load;
                return "";
            case ["wait"]:
                await Queries.WaitForIndexAsync(ByCustomer);
                await Queries.WaitForIndexAsync(ByTotal);
                return "";
            case ["find", var customer]:
                return string.Join(' ', await Queries.FindAsync(ByCustomer, customer).Select(static one => one.Id.Key).ToArrayAsync());
            case ["compare"]:
                return await CompareAsync();
            default:
                throw new ArgumentException($"'{command}' is not a command.", nameof(command));
        }
    }

    // The other version is a cluster of its own, so it may have written the state since this one read it.
    private async Task SetAsync(string key, Order order)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await services.GetRequiredService<IGrainFactory>().GetGrain<IOrderGrain>(key).SetAsync(order);
                Interlocked.Increment(ref written);
                return;
            }
            catch (Exception exception)
                when (attempt < 10 && exception is InconsistentStateException or MultiDcException or TimeoutException)
            {
                await Console.Error.WriteLineAsync($"Order {key} is written again: {exception.Message}");
            }
        }
    }

    private async Task WriteAtRandomAsync(int count)
    {
        while (isLoading)
        {
            var customer = Random.Shared.Next(10) == 0 ? null : CustomerOf(Random.Shared.Next());
            await SetAsync($"{Random.Shared.Next(count)}", new(customer, Random.Shared.Next(-500, 500)));
        }
    }

    private IGrainQueries Queries => services.GetRequiredService<IGrainQueries>();

    /// <summary>Returns the number of orders if every query equals a filtered scan, and otherwise the first difference.</summary>
    private async Task<string> CompareAsync()
    {
        var all = await Queries.ScanAsync<OrderGrain, Order>().ToArrayAsync();
        foreach (var customer in Enumerable.Range(0, Customers).Select(CustomerOf))
        {
            var found = await Queries.FindAsync(ByCustomer, customer).ToArrayAsync();
            if (!AreEqual(all.Where(one => one.State.Customer == customer), found))
            {
                return $"violation: {found.Length} orders of {customer} differ from the scan";
            }
        }

        var range = await Queries.FindRangeAsync(ByTotal, -300, 300).ToArrayAsync();
        var expected = all.Where(static one => one.State.Total is >= -300 and < 300).OrderBy(static one => one.State.Total);
        return AreEqual(expected, range) ? $"{all.Length}" : $"violation: the range of {range.Length} totals differs from the scan";

        static bool AreEqual(IEnumerable<StoredGrain<Order>> one, IEnumerable<StoredGrain<Order>> other) =>
            one.Select(static order => (order.Id, order.State)).SequenceEqual(other.Select(static order => (order.Id, order.State)));
    }
}
