using Microsoft.Extensions.DependencyInjection;
using MultiDc.Comparison.Streams;
using MultiDc.Testing;
using MultiDc.TestingHost;
using TestServer = MultiDc.Testing.Postgres.PostgresServer;

namespace MultiDc.Comparison.Tests;

/// <summary>The benchmark of streams, on MultiDc in memory and on a real PostgreSQL.</summary>
public sealed class StreamTests
{
    [Fact]
    public async Task Every_workload_delivers_all_its_events()
    {
        using var store = new InMemoryMultiDc();
        await using var own = new StreamApplication(StreamProviders.MultiDc, []);
        await own.AddSiloAsync(
            TestPorts.Next(),
            host =>
            {
                host.Services.AddSingleton(store.Client);
                StreamProviders.AddMultiDc(host);
            },
            CancellationToken.None);

        await using var server = await TestServer.StartAsync();
        var database = await server.CreateDatabaseAsync();
        await server.PsqlAsync(database, await File.ReadAllTextAsync(Repository.PathOf("infra", "bench", "streams.sql")));
        await using var peer = new StreamApplication("adonet", []);
        await peer.AddSiloAsync(
            TestPorts.Next(), host => StreamProviders.Add(host, peer.Name, server.ConnectionString(database)), CancellationToken.None);

        // In a turn without duration, each producer sends one event.
        var rounds = new StreamRounds(TextWriter.Null, TimeProvider.System)
        {
            Workloads = StreamWorkload.All,
            Producers = 3,
            Rounds = 1,
            Timeout = TimeSpan.FromMinutes(2),
        };
        var results = await rounds.RunAsync([own, peer], CancellationToken.None);

        Assert.Equal(0, rounds.Missing);
        Assert.Equal([1, 1, 3, 3, 3, 3, 1, 3], results.Select(static turn => turn.Milliseconds.Length));
    }
}
