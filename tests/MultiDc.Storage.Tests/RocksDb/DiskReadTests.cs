using System.Buffers.Binary;
using MultiDc.Raft;
using RocksDbSharp;

namespace MultiDc.Storage.Tests;

/// <summary>Rows that are in files and not in the cache.</summary>
public sealed class DiskReadTests : IDisposable
{
    // As rocksdb/c.h has them.
    private const int CountsOnly = 2;
    private const int BlockReadBytes = 3;

    private const int MiB = 1024 * 1024;

    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    [Fact]
    public async Task An_uncached_scan_finds_all_rows_and_leaves_none_in_the_cache()
    {
        await using var store = await RocksDbTestStore.OpenAsync(await FilledAsync(5000, 100));
        await using var storage = await store.OpenReplicaAsync();

        // A get brings the filter into the cache.
        await storage.State.GetAsync(KeyOf(2400));
        using var view = storage.State.OpenView();
        Assert.Equal(5000, await view.ScanUncachedAsync(default, null).CountAsync());
        Assert.False(IsInMemory(store, KeyOf(2500)));

        Assert.Equal(5000, await view.ScanAsync(default, null).CountAsync());
        Assert.True(IsInMemory(store, KeyOf(2500)));
    }

    /// <summary>What RocksDB answers without reading a file must be true: the state machine builds on it.</summary>
    [Fact]
    public async Task Rows_of_many_files_are_right_and_no_caller_reads_a_file()
    {
        const int keys = 20_000;
        var (random, model) = (new Random(1), new SortedDictionary<int, byte[]>());
        var options = Small(folders.New()) with { MaxOpenFiles = 16 };
        await using var store = await RocksDbReplicaStore.OpenAsync(options);
        await using var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(RocksDbTestStore.Append(1, 12));
        var (waited, fromMemory) = (0, 0);
        for (var round = 1UL; round <= 12; round++)
        {
            var batch = new StateBatch();
            for (var i = 0; i < keys / 4; i++)
            {
                var key = random.Next(keys);
                if (random.Next(4) == 0)
                {
                    model.Remove(key);
                    batch.Changes.Add((KeyOf(key), null));
                }
                else
                {
                    random.NextBytes(model[key] = new byte[random.Next(400)]);
                    batch.Changes.Add((KeyOf(key), model[key]));
                }
            }

            await storage.State.ApplyAsync(batch, new(round));
            await storage.State.FlushAsync();
            for (var i = 0; i < 500; i++)
            {
                var key = random.Next(keys);
                var reading = WithoutFiles(() => storage.State.GetAsync(KeyOf(key)).AsTask());
                _ = reading.IsCompleted ? fromMemory++ : waited++;
                Assert.Equal(model.GetValueOrDefault(key), (await reading)?.ToArray());
            }

            for (var i = 0; i < 10; i++)
            {
                var (from, isBackwards) = (random.Next(keys), i % 2 == 0);
                var expected = model.Where(row => row.Key >= from && row.Key < from + 600);
                using var view = storage.State.OpenView();
                await using var rows = view.ScanFirstAsync(KeyOf(from), KeyOf(from + 600), isBackwards, 1 + (40 * i)).GetAsyncEnumerator();
                foreach (var (key, value) in isBackwards ? expected.Reverse() : expected)
                {
                    Assert.True(await WithoutFiles(() => rows.MoveNextAsync().AsTask()));
                    Assert.True(rows.Current.Key.Span.SequenceEqual(KeyOf(key)) && rows.Current.Value.Span.SequenceEqual(value));
                }

                Assert.False(await rows.MoveNextAsync());
            }
        }

        Assert.True(waited > 0 && fromMemory > 0, $"{waited} reads waited, {fromMemory} did not");
    }

    [Fact]
    public async Task A_lookup_reads_some_small_blocks_though_filters_and_indexes_do_not_fit_into_the_cache()
    {
        const int keys = 400_000, lookups = 200;
        var folder = await FilledAsync(keys, valueBytes: 20);
        await using var store = await RocksDbReplicaStore.OpenAsync(Small(folder));
        var (database, random) = (store.Database, new Random(2));
        var first = database.FirstKeyFrom(database.State, [])!;
        var (slot, generation) = (BinaryPrimitives.ReadUInt32BigEndian(first), StoreKeys.GenerationOf(first));
        var (_, bytes) = CountingBytes(() => Enumerable.Range(0, lookups)
            .Sum(_ => database.Get(database.State, StoreKeys.Row(slot, generation, KeyOf(random.Next(keys))))!.Length));

        // A block each of the filter, the index and the rows.
        Assert.InRange(bytes / lookups, 1000, 3 * 4500);
    }

    [Fact]
    public async Task Rows_that_were_read_ahead_need_no_wait_and_reading_ahead_ends_when_all_are_in_memory()
    {
        await using var store = await RocksDbTestStore.OpenAsync(await FilledAsync(200, valueBytes: 5_000));
        await using var storage = await store.OpenReplicaAsync();
        var state = storage.State;
        Assert.True(state.ReadsFromDisk);
        await WithoutFiles(() => state.ReadAheadAsync(KeysOf(0, 100), long.MaxValue));
        Assert.All(KeysOf(0, 100), key => Assert.True(IsInMemory(store, key)));

        for (var i = 0; i < 11; i++)
        {
            Assert.Same(Task.CompletedTask, state.ReadAheadAsync(KeysOf(0, 100), long.MaxValue));
        }

        Assert.False(state.ReadsFromDisk);
        Assert.NotNull(await state.GetAsync(KeyOf(150)));
        Assert.True(state.ReadsFromDisk);

        await state.ReadAheadAsync(KeysOf(190, DiskReaders.RowsOfJob), maxBytes: 10_000);
        Assert.Equal(2, KeysOf(190, DiskReaders.RowsOfJob).Count(key => IsInMemory(store, key)));
    }

    [Fact]
    public async Task New_keys_are_not_read_ahead_because_a_filter_errs_at_times()
    {
        await using var store = await RocksDbTestStore.OpenAsync(await FilledAsync(200, valueBytes: 5_000));
        await using var storage = await store.OpenReplicaAsync();
        await storage.State.GetAsync(KeyOf(0));
        await storage.State.ReadAheadAsync(Enumerable.Repeat<ReadOnlyMemory<byte>>(KeyOf(0), 1100), long.MaxValue);
        for (var i = 0; i < 40_000; i++)
        {
            Assert.Null(await storage.State.GetAsync((byte[])[.. KeyOf(i % 199), .. KeyOf(i)]));
            Assert.False(storage.State.ReadsFromDisk);
        }

        // Each error of the filter has brought a row's block into the cache.
        Assert.InRange(KeysOf(1, 199).Count(key => IsInMemory(store, key)), 5, 199);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(100, false)]
    public void New_keys_are_read_ahead_if_many_miss_the_cache(int hitsPerMiss, bool isReadAhead)
    {
        var misses = new CacheMisses(isCold: !isReadAhead);
        for (var i = 1; i <= 2_000; i++)
        {
            misses.NoteHit();
            if (i % hitsPerMiss == 0)
            {
                misses.NoteMiss();
            }
        }

        Assert.Equal(isReadAhead, misses.AreFrequent);
    }

    [Fact]
    public async Task While_the_disk_hangs_the_queues_are_bounded_and_closing_the_store_ends_all_that_wait()
    {
        using var disk = new ManualResetEventSlim();
        var options = RocksDbTestStore.Options(await FilledAsync(10, valueBytes: 5_000)) with { BeforeDiskRead = disk.Wait };
        var store = await RocksDbReplicaStore.OpenAsync(options);
        var state = (await store.OpenReplicaAsync()).State;
        var waiting = new List<Task>();
        try
        {
            // A full queue leaves out what is read ahead, and lets the caller read what it needs.
            foreach (var begin in new Func<Task>[] { () => state.ReadAheadAsync(KeysOf(3, 1), 1), () => state.GetAsync(KeyOf(5)).AsTask() })
            {
                var before = waiting.Count;
                for (var next = begin(); !next.IsCompleted; next = begin())
                {
                    waiting.Add(next);
                    Assert.InRange(store.Readers.Waiting, 0, 2 * DiskReaders.MaxWaitingJobs);
                }

                Assert.InRange(waiting.Count - before, DiskReaders.MaxWaitingJobs, DiskReaders.MaxWaitingJobs + 32);
            }

            Assert.True(IsInMemory(store, KeyOf(5)));
            Assert.False(IsInMemory(store, KeyOf(3)));
        }
        finally
        {
            disk.Set();
            await store.DisposeAsync();
        }

        Assert.All(
            waiting, static task => Assert.True(task.IsCompletedSuccessfully || task.Exception?.InnerException is ObjectDisposedException));
        await state.ReadAheadAsync(KeysOf(0, 10), long.MaxValue);
    }

    private static RocksDbReplicaStoreOptions Small(string folder) =>
        RocksDbTestStore.Options(folder) with { CacheBytes = MiB, WriteBufferBytes = MiB, MaxAppliedBytes = 1 };

    private async Task<string> FilledAsync(int keys, int valueBytes)
    {
        var (folder, random, batch) = (folders.New(), new Random(3), new StateBatch());
        await using var store = await RocksDbTestStore.OpenAsync(folder);
        await using var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(RocksDbTestStore.Append(1, 1));
        foreach (var key in KeysOf(0, keys))
        {
            var value = new byte[valueBytes];
            random.NextBytes(value);
            batch.Changes.Add((key, value));
        }

        await storage.State.ApplyAsync(batch, new LogIndex(1));
        await storage.State.FlushAsync();

        // The cache always keeps the filters and indexes of the first level.
        store.Database.Rewrite(store.Database.State, null, null);
        return folder;
    }

    private static bool IsInMemory(RocksDbReplicaStore store, ReadOnlyMemory<byte> key)
    {
        var database = store.Database;
        var first = database.FirstKeyFrom(database.State, [])!;
        var row = StoreKeys.Row(BinaryPrimitives.ReadUInt32BigEndian(first), StoreKeys.GenerationOf(first), key.Span);
        return database.TryGetCached(database.State, row, out var value) && value is not null;
    }

    private static T WithoutFiles<T>(Func<T> begin)
    {
        var (begun, bytes) = CountingBytes(begin);
        Assert.Equal(0, bytes);
        return begun;
    }

    // What RocksDB reads from table files on this thread.
    private static (T Result, long Bytes) CountingBytes<T>(Func<T> run)
    {
        var context = Native.Instance.rocksdb_perfcontext_create();
        Native.Instance.rocksdb_set_perf_level(CountsOnly);
        var before = Native.Instance.rocksdb_perfcontext_metric(context, (PerfMetric)BlockReadBytes);
        var result = run();
        var bytes = Native.Instance.rocksdb_perfcontext_metric(context, (PerfMetric)BlockReadBytes) - before;
        Native.Instance.rocksdb_perfcontext_destroy(context);
        return (result, (long)bytes);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> KeysOf(int first, int count) =>
        Enumerable.Range(first, count).Select(static number => (ReadOnlyMemory<byte>)KeyOf(number));

    private static byte[] KeyOf(int number) => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(number));
}
