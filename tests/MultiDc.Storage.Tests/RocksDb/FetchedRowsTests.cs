using System.Text;
using MultiDc.Raft;
using RocksDbSharp;

namespace MultiDc.Storage.Tests;

/// <summary>Rows that are looked up before their entries are applied.</summary>
public sealed class FetchedRowsTests : IDisposable
{
    private const int Keys = 200;

    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    [Fact]
    public async Task Fetched_rows_need_no_lookup_on_the_callers_thread_whether_they_exist_or_not()
    {
        var jobs = 0;
        await using var store = await RocksDbReplicaStore.OpenAsync(
            await FilledAsync() with { BeforeDiskRead = () => Interlocked.Increment(ref jobs) });
        await using var storage = await store.OpenReplicaAsync();
        var numbers = Enumerable.Range(0, 2 * Keys).ToArray();

        await WithoutLookup(() => storage.State.FetchAsync(numbers.Concat(numbers).Select(KeyOf), long.MaxValue, new(2)));

        foreach (var number in numbers)
        {
            Assert.Equal(number < Keys ? ValueOf(number) : null, await WithoutLookup(() => GetAsync(storage, number)));
        }

        Assert.Equal(numbers.Length / RowFetcher.RowsOfJob, jobs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_of_the_key_wins_over_the_row_that_was_fetched_for_a_later_entry(bool fetchesFirst)
    {
        await using var store = await RocksDbReplicaStore.OpenAsync(await FilledAsync());
        await using var storage = await store.OpenReplicaAsync();
        await (fetchesFirst ? FetchAsync(storage, 1) : Task.CompletedTask);
        await storage.State.ApplyAsync(RocksDbTestStore.Put("0", "new"), new(2));
        await FetchAsync(storage, 1);

        await storage.State.FlushAsync();
        ((RocksDbReplicaState)storage.State).Rows.ForgetHandedOver();

        Assert.Equal("new", await GetAsync(storage, 0));
    }

    [Fact]
    public void A_lookup_that_ends_after_a_write_of_its_key_is_ignored()
    {
        var budget = new FetchedRowsBudget(long.MaxValue);
        var rows = new FetchedRows(budget);
        var late = Assert.Single(rows.Register([KeyOf(0)], new(3)));
        rows.Discard(RocksDbTestStore.Put("0", "new"), new(2));

        rows.Fill(late, [1]);

        Assert.False(rows.TryGet(KeyOf(0), out _));
        Assert.Equal(0, budget.HeldBytes);
    }

    [Fact]
    public async Task A_snapshot_discards_the_fetched_rows()
    {
        await using var store = await RocksDbReplicaStore.OpenAsync(await FilledAsync());
        await using var storage = await store.OpenReplicaAsync();
        await FetchAsync(storage, 1);

        var staged = await storage.State.StageAsync(new(new(new Term(1), new LogIndex(99)), RocksDbTestStore.Founding.Configuration));
        await staged.AddAsync([new(KeyOf(0), "new"u8.ToArray())]);
        await storage.WriteAsync(new() { Install = staged });

        Assert.Equal("new", await GetAsync(storage, 0));
    }

    [Fact]
    public async Task Rows_stay_within_the_budget_and_return_it_when_their_entries_are_applied_or_the_replica_closes()
    {
        await using var store = await RocksDbReplicaStore.OpenAsync(await FilledAsync() with { MaxAppliedBytes = 100_000 });
        var budget = store.AppliedRows.Fetched;
        await using (var storage = await store.OpenReplicaAsync())
        {
            await FetchAsync(storage, Keys);
            Assert.InRange(budget.HeldBytes, 40_000, 50_000);
            for (var number = 0; number < Keys; number++)
            {
                Assert.Equal(ValueOf(number), await GetAsync(storage, number));
            }

            await storage.State.ApplyAsync(new(), new(3));
            Assert.Equal(0, budget.HeldBytes);
            await FetchAsync(storage, Keys);
        }

        Assert.Equal(0, budget.HeldBytes);
    }

    [Fact]
    public async Task Fetching_pays_only_while_it_reads_files()
    {
        await using var store = await RocksDbReplicaStore.OpenAsync(await FilledAsync() with { MaxAppliedBytes = 1 });
        await using var storage = await store.OpenReplicaAsync();
        for (var i = 0; i < 200; i++)
        {
            await FetchAsync(storage, 10);
        }

        Assert.False(storage.State.ReadsFromDisk);
        await storage.State.FetchAsync([KeyOf(150)], long.MaxValue, new(3));
        Assert.True(storage.State.ReadsFromDisk);
    }

    [Fact]
    public async Task A_damaged_row_is_an_error_and_not_a_missing_key()
    {
        var options = await FilledAsync();
        var file = Directory.GetFiles(options.Folder, "*.sst").MaxBy(static path => new FileInfo(path).Length)!;
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);
        await using var store = await RocksDbReplicaStore.OpenAsync(options);
        await using var storage = await store.OpenReplicaAsync();

        await FetchAsync(storage, Keys);

        await Assert.ThrowsAsync<StoreCorruptedException>(
            () => Task.WhenAll(Enumerable.Range(0, Keys).Select(number => GetAsync(storage, number))));
    }

    [Fact]
    public async Task Large_rows_are_left_in_the_cache_of_RocksDB()
    {
        await using var store = await RocksDbReplicaStore.OpenAsync(await FilledAsync());
        await using var storage = await store.OpenReplicaAsync();
        var large = new string('v', 1_000_000);
        await storage.State.ApplyAsync(RocksDbTestStore.Put("5", large), new(2));
        await storage.State.FlushAsync();
        ((RocksDbReplicaState)storage.State).Rows.ForgetHandedOver();

        await FetchAsync(storage, 10);

        Assert.InRange(store.AppliedRows.Fetched.HeldBytes, 1, 20_000);
        Assert.Equal(large, await GetAsync(storage, 5));
    }

    private static Task FetchAsync(IReplicaStorage storage, int count) =>
        storage.State.FetchAsync(Enumerable.Range(0, count).Select(KeyOf), long.MaxValue, until: new(3));

    private static async Task<string?> GetAsync(IReplicaStorage storage, int number) =>
        await storage.State.GetAsync(KeyOf(number)) is { } value ? Encoding.UTF8.GetString(value.Span) : null;

    private static ReadOnlyMemory<byte> KeyOf(int number) => Encoding.UTF8.GetBytes($"{number}");

    private static string ValueOf(int number) => new Random(number).GetHexString(1000);

    // Every lookup in RocksDB compares keys.
    private static T WithoutLookup<T>(Func<T> begin)
    {
        const int countsOnly = 2;
        const PerfMetric keyComparisons = 0;
        var context = Native.Instance.rocksdb_perfcontext_create();
        Native.Instance.rocksdb_set_perf_level(countsOnly);
        Native.Instance.rocksdb_perfcontext_reset(context);
        var begun = begin();
        var comparisons = Native.Instance.rocksdb_perfcontext_metric(context, keyComparisons);
        Native.Instance.rocksdb_perfcontext_destroy(context);
        Assert.Equal(0UL, comparisons);
        return begun;
    }

    private async Task<RocksDbReplicaStoreOptions> FilledAsync()
    {
        var options = RocksDbTestStore.Options(folders.New());
        await using var store = await RocksDbReplicaStore.OpenAsync(options);
        await using var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(RocksDbTestStore.Append(1, 3));
        var batch = new StateBatch();
        for (var number = 0; number < Keys; number++)
        {
            batch.Changes.Add((KeyOf(number), Encoding.UTF8.GetBytes(ValueOf(number))));
        }

        await storage.State.ApplyAsync(batch, new(1));
        await storage.State.FlushAsync();
        return options;
    }
}
