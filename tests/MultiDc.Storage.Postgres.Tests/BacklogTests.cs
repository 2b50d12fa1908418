using Microsoft.Extensions.Time.Testing;
using MultiDc.Testing.Postgres;
using Npgsql;
using static MultiDc.Storage.Postgres.Tests.PostgresTestStore;

namespace MultiDc.Storage.Postgres.Tests;

public sealed class BacklogTests
{
    private const string CountEntries = "SELECT count(*) FROM multidc.log";

    [Fact]
    public async Task No_commit_deletes_a_backlog_and_the_next_start_frees_what_was_left()
    {
        var database = await NewDatabaseAsync();
        await using (var store = await OpenAsync(database))
        {
            var storage = await FillAsync(store, 5000);

            // A commit that deleted this entry would wait for its lock.
            await using var session = new NpgsqlConnection($"{database};Pooling=false");
            await session.OpenAsync();
            await using var transaction = await session.BeginTransactionAsync();
            await using var locking = new NpgsqlCommand("SELECT FROM multidc.log WHERE index = 5 FOR UPDATE", session);
            await locking.ExecuteNonQueryAsync();
            await storage.Backlog!.CompactToAsync(SnapshotAt(5000), new(4500));
            await store.SweepingLogs;
            Assert.Equal(1 + 500 + 2L, await AskAsync(database, CountEntries));

            await ((IReplicaStore)store).EraseAsync(Shard);
            await store.SweepingLogs;
            Assert.Equal(1L, await AskAsync(database, CountEntries));
            await transaction.RollbackAsync();
        }

        await using var next = await OpenAsync(database);
        await next.SweepingLogs;
        Assert.Equal(0L, await AskAsync(database, CountEntries));
    }

    [Fact]
    public async Task A_hole_is_damage_unless_another_silo_or_an_earlier_release_has_compacted()
    {
        var database = await NewDatabaseAsync();
        await using var one = await OpenAsync(database);
        await using var other = await OpenAsync(database);
        var fenced = (await FillAsync(one, 6)).Backlog!;
        var record = (byte[])(await AskAsync(database, "SELECT value FROM multidc.record WHERE key = 'multidc.backlog/1'"))!;
        await AskAsync(database, "DELETE FROM multidc.log WHERE index = 3");
        var later = await other.OpenReplicaAsync();
        var damage = await Assert.ThrowsAsync<StoreCorruptedException>(() => later.Backlog!.ReadAsync(new(1), 1000).AsTask());
        Assert.Equal("log/1/3", damage.Key);

        await later.CompactToAsync(SnapshotAt(7));
        await other.SweepingLogs;
        await Assert.ThrowsAsync<FencedException>(() => fenced.ReadAsync(new(4), 1000).AsTask());

        // The compaction of an earlier release leaves the record as it was.
        await AskAsync(database, $"UPDATE multidc.record SET value = decode('{Convert.ToHexString(record)}', 'hex')");
        var backlog = (await one.OpenReplicaAsync()).Backlog!;
        Assert.Equal((Entry(7).Id, 0L), (backlog.Start, backlog.SizeBytes));
    }

    [Fact]
    public async Task A_database_without_space_drops_backlogs_for_a_minute()
    {
        var (database, time) = (await NewDatabaseAsync(), new FakeTimeProvider());
        await using var store = await PostgresReplicaStore.OpenAsync(Options(database), time);
        var storage = await FillAsync(store, 6);
        Assert.Null(store.SpareBytes);
        await (await PostgresServer.SharedAsync()).PsqlAsync(new NpgsqlConnectionStringBuilder(database).Database!, """
            CREATE FUNCTION multidc.no_space() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
            CREATE TRIGGER no_space BEFORE INSERT ON multidc.log EXECUTE FUNCTION multidc.no_space()
            """);
        await Assert.ThrowsAsync<StoreFullException>(async () => await storage.WriteAsync(Append(9, 9)));

        // The opening is a write that succeeds.
        storage = await store.OpenReplicaAsync();
        await store.SweepingLogs;
        Assert.Equal((0L, 2), (storage.Backlog!.SizeBytes, storage.Recovered.Entries.Count));
        Assert.Equal(2L, await AskAsync(database, CountEntries));
        Assert.True(((IReplicaStore)store).SpareBytes < 0);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(store.SpareBytes);
    }

    [Fact]
    public async Task A_view_has_an_age_while_it_holds_back_vacuum()
    {
        using var meters = new TestMeterFactory();
        using var readings = new MeterReadings(meters);
        await using var store = await PostgresReplicaStore.OpenAsync(Options(await NewDatabaseAsync()), meters: meters);
        using (var view = (await store.OpenReplicaAsync()).State.OpenView())
        {
            await view.GetAsync("a"u8.ToArray());
            readings.Observe();
        }

        readings.Observe();
        Assert.Equal([true, false], readings.Of("multidc.store.view.age").Select(static reading => reading.Value > 0));
    }

    private static async Task<object?> AskAsync(string database, string sql)
    {
        await using var connection = new NpgsqlConnection($"{database};Pooling=false");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Two applied entries follow the backlog.</summary>
    private static async Task<IReplicaStorage> FillAsync(PostgresReplicaStore store, ulong entries)
    {
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(Append(1, entries + 2));
        await storage.State.ApplyAsync(Put("a", "1"), new(entries + 2));
        await storage.State.FlushAsync();
        await storage.Backlog!.CompactToAsync(SnapshotAt(entries), default);
        return storage;
    }
}
