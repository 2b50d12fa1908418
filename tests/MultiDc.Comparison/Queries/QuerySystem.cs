using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.Comparison.Servers.Grain;
using MultiDc.OrleansProviders;
using Npgsql;
using Orleans.Configuration;
using Orleans.Storage;

namespace MultiDc.Comparison.Queries;

/// <summary>A silo in this process whose orders can be found by customer.</summary>
internal abstract class QuerySystem(string name, int port) : IAsyncDisposable
{
    private IHost? host;

    public string Name => name;

    public IServiceProvider Services => host!.Services;

    /// <summary>Starts the silo without indexes.</summary>
    public Task StartAsync() => StartAsync(static _ => { });

    /// <summary>Writes the states of numbered orders, without activating their grains.</summary>
    public Task FillAsync(string orders, int from, int to, Func<int, string> customerOf)
    {
        var storage = Services.GetRequiredKeyedService<IGrainStorage>("Default");
        return Parallel.ForAsync(from, to, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (number, _) =>
            await storage.WriteStateAsync(
                orders, GrainId.Create(orders, $"{number}"), new GrainState<OrderState>(OrderState.Of(customerOf(number)))));
    }

    /// <summary>Prepares what <see cref="BuildAsync"/> must not be timed for.</summary>
    public virtual Task DeclareAsync(string orders) => Task.CompletedTask;

    /// <summary>Ends when the index of these orders can be used.</summary>
    public abstract Task BuildAsync(string orders);

    /// <summary>Reads the states of a customer's orders, and returns their number.</summary>
    public abstract Task<int> FindAsync(string orders, string customer);

    /// <summary>The same without an index, in <see cref="FewOrdersGrain"/>.</summary>
    public abstract Task<int> ScanAsync(string customer);

    public virtual async ValueTask DisposeAsync()
    {
        await StopAsync();
        GC.SuppressFinalize(this);
    }

    protected abstract void AddStorage(ISiloBuilder silo);

    protected async Task StartAsync(Action<ISiloBuilder> configure)
    {
        await StopAsync();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning)
            .AddFilter("Orleans.Runtime.Silo", LogLevel.Error).AddFilter("Orleans.Runtime.Watchdog", LogLevel.Error);
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.UseOrleans(silo =>
        {
            silo.Configure<ClusterOptions>(static cluster => cluster.ClusterId = cluster.ServiceId = GrainSilo.Cluster)
                .UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, port))
                .ConfigureEndpoints(IPAddress.Loopback, port, gatewayPort: 0);
            AddStorage(silo);
            configure(silo);
        });
        host = builder.Build();
        await host.StartAsync();
    }

    private async Task StopAsync()
    {
        if (host is not null)
        {
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
            host = null;
        }
    }
}

/// <summary>MultiDc's grain storage with grain indexes.</summary>
internal sealed class MultiDcQuerySystem(int port, Action<IServiceCollection> addClient) : QuerySystem("multidc", port)
{
    private static readonly GrainIndex<FewOrdersGrain, OrderState, string> Few = new("few", static order => order.Customer);
    private static readonly GrainIndex<ManyOrdersGrain, OrderState, string> Many = new("many", static order => order.Customer);

    private IGrainQueries Queries => Services.GetRequiredService<IGrainQueries>();

    // The build begins when the silo starts, so this restarts it.
    public override Task DeclareAsync(string orders) => StartAsync(silo =>
    {
        silo.AddMultiDcGrainIndex(Few);
        if (orders == ManyOrdersGrain.Name)
        {
            silo.AddMultiDcGrainIndex(Many);
        }
    });

    public override Task BuildAsync(string orders) =>
        orders == ManyOrdersGrain.Name ? Queries.WaitForIndexAsync(Many) : Queries.WaitForIndexAsync(Few);

    public override async Task<int> FindAsync(string orders, string customer)
    {
        var found = orders == ManyOrdersGrain.Name ? Queries.FindAsync(Many, customer) : Queries.FindAsync(Few, customer);
        return await found.CountAsync(order => order.State.Customer == customer);
    }

    public override async Task<int> ScanAsync(string customer) =>
        await Queries.ScanAsync<FewOrdersGrain, OrderState>().CountAsync(order => order.State.Customer == customer);

    protected override void AddStorage(ISiloBuilder silo)
    {
        addClient(silo.Services);
        silo.AddMultiDcGrainStorageAsDefault(static options => options.Application = GrainSilo.Cluster)
            .AddMultiDcGrainStorage(PlainOrderGrain.Name, static options => options.Application = GrainSilo.Cluster);
    }
}

/// <summary>Orleans' ADO.NET provider, with an index on an expression over its JSON payload.</summary>
/// <param name="port">The silo's port.</param>
/// <param name="indexed">The database of the indexed orders.</param>
/// <param name="plain">The database of the others.</param>
internal sealed class AdoNetQuerySystem(int port, string indexed, string plain) : QuerySystem("adonet", port)
{
    private const string CustomerOf = """
        CREATE OR REPLACE FUNCTION customer_of(payload bytea) RETURNS text LANGUAGE sql IMMUTABLE
        RETURN convert_from(payload, 'UTF8')::json ->> 'Customer'
        """;

    private readonly NpgsqlDataSource database = NpgsqlDataSource.Create(indexed);

    public override async Task BuildAsync(string orders)
    {
        // CONCURRENTLY lets writes continue, as they do in MultiDc.
        var index = $"CREATE INDEX CONCURRENTLY ON orleansstorage (customer_of(payload)) WHERE graintype = '{orders}'";
        foreach (var statement in new[] { CustomerOf, index, "ANALYZE orleansstorage" })
        {
            await using var command = database.CreateCommand(statement);
            command.CommandTimeout = 0;
            await command.ExecuteNonQueryAsync();
        }
    }

    public override Task<int> FindAsync(string orders, string customer) =>
        CountAsync($"WHERE graintype = '{orders}' AND customer_of(payload) = $1", customer, hasParameter: true);

    public override Task<int> ScanAsync(string customer) =>
        CountAsync($"WHERE graintype = '{FewOrdersGrain.Name}'", customer, hasParameter: false);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await database.DisposeAsync();
    }

    protected override void AddStorage(ISiloBuilder silo) => silo
        .AddAdoNetGrainStorageAsDefault(options => Connect(options, indexed))
        .AddAdoNetGrainStorage(PlainOrderGrain.Name, options => Connect(options, plain));

    private static void Connect(AdoNetGrainStorageOptions options, string connection)
    {
        options.Invariant = "Npgsql";
        options.ConnectionString = connection;
    }

    private async Task<int> CountAsync(string condition, string customer, bool hasParameter)
    {
        await using var command = database.CreateCommand($"SELECT payload FROM orleansstorage {condition}");
        if (hasParameter)
        {
            command.Parameters.AddWithValue(customer);
        }

        var serializer = Services.GetRequiredService<IGrainStorageSerializer>();
        var count = 0;
        await using var rows = await command.ExecuteReaderAsync();
        while (await rows.ReadAsync())
        {
            var order = serializer.Deserialize<OrderState>(new BinaryData(await rows.GetFieldValueAsync<byte[]>(0)));
            count += order?.Customer == customer ? 1 : 0;
        }

        return count;
    }
}
