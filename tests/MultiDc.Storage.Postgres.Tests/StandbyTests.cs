using System.Diagnostics;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Postgres;

namespace MultiDc.Storage.Postgres.Tests;

/// <summary>A real synchronous standby that goes away: nothing may count as written that it does not have.</summary>
[Trait("Group", "faults")]
public sealed class StandbyTests(ServerWithStandby pair) : IClassFixture<ServerWithStandby>, IAsyncLifetime
{
    private readonly PostgresServer server = pair.Server;
    private string name = null!;

    public async Task InitializeAsync()
    {
        await server.RestartStandbyAsync();
        await server.SetAsync("synchronous_commit", "on");
        name = await server.CreateDatabaseAsync();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData("")]
    [InlineData(";Cancellation Timeout=0;Options=-c client_min_messages=error")]
    public async Task A_write_that_times_out_waiting_for_the_standby_is_unknown(string connectionString)
    {
        await using var store = await OpenAsync(connectionString, statementTimeoutSeconds: 1);
        var storage = await InTimeAsync(() => OpenAndAppendAsync(store));
        var before = storage.Recovered.Entries.Count + 1;
        await InTimeAsync(() => store.AddRecordAsync("before", default).AsTask());
        await server.StopStandbyAsync();

        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await storage.WriteAsync(AppendAt(before + 1)));
        Assert.Equal(StoreHealth.Unavailable, store.Health);
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await storage.WriteAsync(AppendAt(before + 2)));
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await store.OpenReplicaAsync());

        // What the first attempt left in the primary alone is no answer to the second.
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await store.AddRecordAsync("key", "value"u8.ToArray()));
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await store.AddRecordAsync("key", "value"u8.ToArray()));

        await server.RestartStandbyAsync();
        var isFirst = true;
        await InTimeAsync(async () =>
        {
            storage = await store.OpenReplicaAsync();
            var last = storage.Recovered.Entries.Count;
            Assert.InRange(last, before, isFirst ? before + 1 : int.MaxValue);
            isFirst = false;
            await storage.WriteAsync(AppendAt(last + 1));
            return storage;
        });
        Assert.Equal(StoreHealth.Ok, store.Health);
    }

    [Fact]
    public async Task A_write_whose_wait_for_the_standby_somebody_cancels_is_unknown_and_ends_its_opening()
    {
        await using var store = await OpenAsync(";Options=-c client_min_messages=error");
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(PostgresTestStore.Append(1, 1));
        await storage.State.ApplyAsync(PostgresTestStore.Put("a", "1"), new LogIndex(1));
        await server.StopStandbyAsync();

        var writing = storage.WriteAsync(PostgresTestStore.Append(2, 2)).AsTask();
        await CancelWaitAsync(writing);
        Assert.Contains("standby", (await Assert.ThrowsAsync<StoreUnavailableException>(() => writing)).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await storage.WriteAsync(PostgresTestStore.Append(3, 3)));

        var other = store.OpenReplicaAsync(new ReplicaName("other"));
        await CancelWaitAsync(other);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => other);

        // Without it, the store's last flush waits for the statement's time limit.
        await server.RestartStandbyAsync();
    }

    [Fact]
    public async Task Applied_rows_whose_wait_for_the_standby_is_cancelled_are_written_again()
    {
        await using var store = await OpenAsync("");
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(PostgresTestStore.Append(1, 1));
        await storage.State.ApplyAsync(PostgresTestStore.Put("a", "1"), new LogIndex(1));
        await server.StopStandbyAsync();

        var flushing = storage.State.FlushAsync().AsTask();
        await CancelWaitAsync(flushing);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => flushing);
        Assert.Equal(LogIndex.Zero, storage.State.DurableApplied);

        await server.RestartStandbyAsync();
        await storage.State.FlushAsync();
        Assert.Equal(new LogIndex(1), storage.State.DurableApplied);
    }

    [Fact]
    public async Task Switching_synchronous_commit_off_by_a_reload_changes_nothing_for_a_store_that_is_open()
    {
        await using var store = await OpenAsync("", statementTimeoutSeconds: 1);
        var storage = await InTimeAsync(() => OpenAndAppendAsync(store));
        var last = storage.Recovered.Entries.Count + 1;
        await server.SetAsync("synchronous_commit", "off");
        try
        {
            await storage.WriteAsync(AppendAt(++last));
        }
        catch (StoreUnavailableException)
        {
            // It was late, which ends an opening.
            storage = await InTimeAsync(() => OpenAndAppendAsync(store));
            last = storage.Recovered.Entries.Count + 1;
        }

        await server.StopStandbyAsync();
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await storage.WriteAsync(AppendAt(last + 1)));

        // Nor for the connections that it makes now.
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await store.OpenReplicaAsync());
        await server.RestartStandbyAsync();
        await InTimeAsync(() => store.OpenReplicaAsync());
    }

    private static ReplicaWrite AppendAt(int index) => PostgresTestStore.Append((ulong)index, (ulong)index);

    private static async Task<IReplicaStorage> OpenAndAppendAsync(PostgresReplicaStore store)
    {
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(AppendAt(storage.Recovered.Entries.Count + 1));
        return storage;
    }

    // A statement may take a second where one must time out. One that takes longer on a machine that stands still is made again.
    private static async Task<T> InTimeAsync<T>(Func<Task<T>> act)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return await act();
            }
            catch (StoreUnavailableException) when (Stopwatch.GetElapsedTime(startedAt) < MultiDcTestCluster.Patience)
            {
            }
        }
    }

    private Task<PostgresReplicaStore> OpenAsync(string more, int statementTimeoutSeconds = 60) => PostgresReplicaStore.OpenAsync(
        PostgresTestStore.Options(server.ConnectionString(name) + more) with { StatementTimeout = TimeSpan.FromSeconds(statementTimeoutSeconds) });

    /// <summary>As an operator does who sees a statement hang, until it has ended: the store may have others that wait.</summary>
    private Task CancelWaitAsync(Task waiting) => Poll.UntilAsync(
        "a commit waits for the standby, and is cancelled",
        () => server.PsqlAsync("postgres", "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = 'multidc' AND wait_event = 'SyncRep'"),
        _ => waiting.IsCompleted, static cancelled => cancelled, MultiDcTestCluster.Patience);
}

/// <summary>A server with a synchronous standby.</summary>
public sealed class ServerWithStandby : IAsyncLifetime
{
    public PostgresServer Server { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Server = await PostgresServer.StartAsync();
        await Server.StartStandbyAsync();
    }

    public async Task DisposeAsync() => await Server.DisposeAsync();
}
