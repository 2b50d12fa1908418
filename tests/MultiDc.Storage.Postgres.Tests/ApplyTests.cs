using MultiDc.Testing.Cluster;
using MultiDc.Testing.Postgres;
using Npgsql;

namespace MultiDc.Storage.Postgres.Tests;

/// <summary>infra/postgres/apply.sh on a database that is in use.</summary>
public sealed class ApplyTests : IAsyncLifetime
{
    private PostgresServer server = null!;
    private string name = null!;
    private NpgsqlConnection reader = null!;

    public async Task InitializeAsync()
    {
        server = await PostgresServer.SharedAsync();
        name = await server.CreateDatabaseAsync();
        reader = new NpgsqlConnection(server.ConnectionString(name) + ";Application Name=a report");
        await reader.OpenAsync();
    }

    public async Task DisposeAsync() => await reader.DisposeAsync();

    [Fact]
    public async Task Applied_again_it_waits_for_nobody()
    {
        // As an open scan does, and a write that has not ended.
        await ExecuteAsync("BEGIN; LOCK TABLE multidc.schema_version, multidc.store, multidc.replica, multidc.log, multidc.state, multidc.applied, multidc.record, orleansstorage IN ROW EXCLUSIVE MODE");
        await server.ApplyAsync(name).WaitAsync(MultiDcTestCluster.Patience);
    }

    [Fact]
    public async Task What_must_be_changed_waits_for_an_open_scan_without_holding_up_the_silos_and_says_so()
    {
        // In another copy of the template, the table has the same id.
        await using var elsewhere = new NpgsqlConnection(server.ConnectionString(await server.CreateDatabaseAsync()));
        await elsewhere.OpenAsync();
        await using var scan = new NpgsqlCommand("BEGIN; SELECT count(*) FROM multidc.log", elsewhere);
        await scan.ExecuteNonQueryAsync();

        // Neither autovacuum nor a store uses the table before the first message.
        await server.PsqlAsync(name, "ALTER TABLE multidc.log ALTER entry SET STORAGE MAIN, SET (autovacuum_enabled = false)");
        await ExecuteAsync("BEGIN; SELECT count(*) FROM multidc.log");

        var said = new TaskCompletionSource<string>();
        var applying = server.ApplyAsync(name, line => said.TrySetResult(line));
        Assert.Equal(
            $"apply.sh: waiting for table multidc.log, which these server processes use: {reader.ProcessID} (a report); trying again",
            await said.Task.WaitAsync(MultiDcTestCluster.Patience));
        await using var store = await PostgresTestStore.OpenAsync(server.ConnectionString(name));
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(PostgresTestStore.Append(1, 1)).AsTask().WaitAsync(MultiDcTestCluster.Patience);
        Assert.False(applying.IsCompleted);

        await ExecuteAsync("COMMIT");
        await applying.WaitAsync(MultiDcTestCluster.Patience);
        Assert.Equal("e", await server.PsqlAsync(name, "SELECT attstorage FROM pg_attribute WHERE attrelid = 'multidc.log'::regclass AND attname = 'entry'"));
        await storage.WriteAsync(PostgresTestStore.Append(2, 2));
    }

    private async Task ExecuteAsync(string sql)
    {
        await using var command = new NpgsqlCommand(sql, reader);
        await command.ExecuteNonQueryAsync();
    }
}
