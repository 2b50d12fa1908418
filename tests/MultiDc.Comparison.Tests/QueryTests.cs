using Microsoft.Extensions.DependencyInjection;
using MultiDc.Comparison.Queries;
using MultiDc.Testing;
using MultiDc.TestingHost;
using TestServer = MultiDc.Testing.Postgres.PostgresServer;

namespace MultiDc.Comparison.Tests;

/// <summary>The benchmark of indexes, on MultiDc in memory and on a real PostgreSQL.</summary>
public sealed class QueryTests
{
    [Fact]
    public async Task Both_systems_find_the_orders_of_a_customer_in_every_workload()
    {
        using var store = new InMemoryMultiDc();
        await using var own = new MultiDcQuerySystem(TestPorts.Next(), services => services.AddSingleton(store.Client));
        await using var server = await TestServer.StartAsync();
        var indexed = server.ConnectionString(await server.CreateDatabaseAsync());
        var plain = server.ConnectionString(await server.CreateDatabaseAsync());
        await using var peer = new AdoNetQuerySystem(TestPorts.Next(), indexed, plain);

        // The run throws if a query returns a wrong number of orders.
        var rounds = new QueryRounds([own, peer], TextWriter.Null, TimeProvider.System)
        {
            Few = 20,
            Many = 40,
            Writers = 2,
            Rounds = 1,
            Duration = TimeSpan.Zero,
        };
        var results = await rounds.RunAsync();

        Assert.Equal([7, 7], results.CountBy(static result => result.System).Select(static system => system.Value));
    }
}
