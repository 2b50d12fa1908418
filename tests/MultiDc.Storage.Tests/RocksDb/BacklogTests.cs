using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;
using RocksDbSharp;
using Xunit.Abstractions;
using static MultiDc.Storage.Tests.RocksDbTestStore;

namespace MultiDc.Storage.Tests;

public sealed class BacklogTests(ITestOutputHelper output) : IDisposable
{
    private const long MiB = 1024 * 1024;

    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    /// <summary>Writes what 0.3.0 writes for each step, which knows only the entries after the log's start.</summary>
    [Theory]
    [InlineData("compact", 8UL)]
    [InlineData("install", 6UL)]
    [InlineData("install", 20UL)]
    [InlineData("erase", 0UL)]
    public async Task A_backlog_that_an_earlier_release_has_outdated_is_no_damage_and_is_freed_at_the_start(string step, ulong start)
    {
        var folder = folders.New();
        await using (var before = await OpenAsync(folder))
        {
            await FillAsync(before);
            using var batch = new CommitBatch(before.Database, new(1), null);
            batch.PutLogStart(0, start == 0 ? new(EntryId.Zero, Founding.Configuration) : At(start));
            batch.DeleteEntries(0, 7, 8);
            if (step != "compact")
            {
                using var rows = new WriteBatch();
                rows.Put(StoreKeys.Applied(0, 2), StoreRecords.EncodeApplied(start), before.Database.State.Handle);
                before.Database.WriteUnlogged(rows);
                batch.PutReplica(0, new(2, 2));
            }

            batch.WriteSynced();
        }

        using (var inspection = StoreInspection.Open(folder))
        {
            var replica = inspection.Describe(Shard);
            Assert.Empty(ProblemsOf(inspection));
            Assert.Equal((start, 0UL), (replica.LastIndex.Value, replica.BacklogEntries));
            Assert.Empty(((IStoppedStore)inspection).EntriesOf(replica, new(start)));
        }

        await using var store = await OpenAsync(folder);
        Assert.Null(store.Database.FirstKeyFrom(store.Database.Log, []));
        var backlog = (await store.OpenReplicaAsync()).Backlog!;
        Assert.Equal((start, 0L), (backlog.Start.Index.Value, backlog.SizeBytes));
    }

    [Fact]
    public async Task An_inspection_tells_the_backlog_from_the_log()
    {
        var folder = folders.New();
        await using (var store = await OpenAsync(folder))
        {
            await FillAsync(store);
        }

        using var inspection = StoreInspection.Open(folder);
        var (replica, kept, logged) = (inspection.Describe(Shard), new List<ulong>(), new List<ulong>());
        inspection.ReadBacklog(replica, entry => kept.Add(entry.Index.Value));
        inspection.ReadLog(replica, entry => logged.Add(entry.Index.Value));
        Assert.Empty(ProblemsOf(inspection));
        Assert.Equal([3UL, 4, 5, 6], kept);
        Assert.Equal([7UL, 8], logged);
    }

    [Theory]
    [InlineData(3UL)]
    [InlineData(6UL)]
    public async Task A_hole_is_reported_and_stops_neither_an_opening_nor_a_trim(ulong index)
    {
        var (folder, key) = (folders.New(), StoreKeys.Describe("log", StoreKeys.Log(0, index)));
        await using (var before = await OpenAsync(folder))
        {
            await FillAsync(before);
            using var batch = new CommitBatch(before.Database, new(1), null);
            batch.DeleteEntries(0, index, index);
            batch.WriteSynced();
        }

        using (var inspection = StoreInspection.Open(folder))
        {
            Assert.Equal(key, Assert.Single(ProblemsOf(inspection)).Key);
        }

        await using var store = await OpenAsync(folder);
        var backlog = (await store.OpenReplicaAsync()).Backlog!;
        Assert.Equal(key, (await Assert.ThrowsAsync<StoreCorruptedException>(() => backlog.ReadAsync(new(index - 1), MiB).AsTask())).Key);
        await backlog.CompactToAsync(At(8), new(index));
        Assert.Null(store.Database.FirstKeyFrom(store.Database.Log, []));
    }

    [Fact]
    public async Task A_trim_on_a_full_disk_overtakes_reads_which_take_it_for_no_damage()
    {
        var (free, held) = (long.MaxValue, 0);
        var (waiting, release) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        await using var store = await RocksDbReplicaStore.OpenAsync(Options(folders.New()) with
        {
            FreeSpaceProbe = () => Volatile.Read(ref free),
            BeforeDiskRead = () =>
            {
                if (Interlocked.Decrement(ref held) is >= 0 and var left)
                {
                    _ = left == 0 && waiting.TrySetResult();
                    release.Task.Wait(TimeSpan.FromMinutes(2));
                }
            },
        });
        var backlog = await FillAsync(store);
        (free, held) = (0, 2);
        var (dropped, kept) = (backlog.ReadAsync(new(3), MiB).AsTask(), backlog.ReadAsync(new(4), MiB).AsTask());
        await waiting.Task;
        await backlog.CompactToAsync(At(6), new(4));
        release.SetResult();

        Assert.Equal(StoreHealth.ReadOnly, store.Health);
        Assert.Null(await dropped);
        Assert.Equal(2, (await kept)!.Entries.Count);
    }

    [Fact]
    public async Task Reads_bypass_the_cache_and_space_is_freed_when_it_pays_and_after_a_pause()
    {
        var (time, native) = (new FakeTimeProvider(), (DbOptions)null!);
        var options = Options(folders.New()) with
        {
            ReclaimLogBytes = 1,
            ReclaimLogPause = TimeSpan.FromSeconds(3),
            Configure = database => native = database.EnableStatistics(),
        };
        await using var store = await RocksDbReplicaStore.OpenAsync(options, time);
        var storage = await store.OpenReplicaAsync();
        await GrowAsync(storage, 1, 100, 10_000, keepAfter: 0);
        store.Database.FlushLogs();
        var (all, cached) = (store.Database.TableBytesOf(store.Database.Log), Count(native, "block.cache.data.add"));
        Assert.Equal(100, (await storage.Backlog!.ReadAsync(default, long.MaxValue))!.Entries.Count);
        Assert.Equal(cached, Count(native, "block.cache.data.add"));

        Assert.Equal(100, await PercentAfterTrimAsync(10));
        Assert.InRange(await PercentAfterTrimAsync(50), 45, 55);
        Assert.InRange(await PercentAfterTrimAsync(100), 45, 55);
        time.Advance(options.ReclaimLogPause);
        Assert.Equal(0, await PercentAfterTrimAsync(100));

        async Task<long> PercentAfterTrimAsync(ulong keepAfter)
        {
            await storage.Backlog!.CompactToAsync(At(100), new(keepAfter));
            await store.Reclaiming;
            return store.Database.TableBytesOf(store.Database.Log) * 100 / all;
        }
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task A_large_backlog_that_moves_on_is_not_rewritten()
    {
        DbOptions native = null!;

        // A silo's buffers. With tiny ones, RocksDB's own merges write more than a rewrite of the whole backlog would.
        await using var store = await RocksDbReplicaStore.OpenAsync(Options(folders.New()) with
        {
            CacheBytes = 128 * MiB, WriteBufferBytes = 64 * MiB, Configure = database => native = database.EnableStatistics(),
        });
        var (small, large) = (await store.OpenReplicaAsync(new("other")), await store.OpenReplicaAsync());
        var before = 0L;
        for (var last = 4UL; last <= 900; last += 4)
        {
            await GrowAsync(small, last - 3, last, 100, keepAfter: last);
            await GrowAsync(large, last - 3, last, (int)MiB, keepAfter: Math.Max(last, 600) - 600);
            await store.Reclaiming;
            before = last <= 600 ? Count(native, "compact.write.bytes") : before;
        }

        var (rewritten, tables) = (Count(native, "compact.write.bytes") - before, store.Database.TableBytesOf(store.Database.Log));
        output.WriteLine($"{before / MiB} MiB rewritten for 600, then {rewritten / MiB} for 300; tables {tables / MiB} MiB");
        Assert.InRange(rewritten / MiB, 0, 1000);
        Assert.InRange(tables / MiB, 590, 750);
        await large.CompactToAsync(At(900));
        await store.Reclaiming;
        Assert.InRange(store.Database.TableBytesOf(store.Database.Log), 0, MiB);
    }

    [Fact]
    public void Compactions_go_around_large_backlogs()
    {
        var table = new BacklogTable();
        table.Set(1, BacklogBounds.Empty(Entry(5).Id).Extend(9, MiB));
        table.Set(2, BacklogBounds.Empty(Entry(7).Id).Extend(9, 4096 * MiB));
        Assert.Equal(
            ["-000000020000000000000007", "00000002FFFFFFFFFFFFFFFF-"],
            table.RangesToCompact()
                .Select(static range => $"{Convert.ToHexString(range.From ?? [])}-{Convert.ToHexString(range.To ?? [])}"));
    }

    [Fact]
    public void The_size_stays_right_when_small_entries_before_large_ones_are_trimmed()
    {
        var bounds = Enumerable.Range(1, 1000).Aggregate(
            BacklogBounds.Empty(default), static (all, i) => all.Extend(all.Last + (i <= 500 ? 10_000UL : 1), MiB));
        var read = BacklogBounds.Decode(StoreRecords.EncodeRecord(bounds.Encode(1))).Bounds;
        Assert.InRange(read.Trim(Entry(5_000_000).Id).SizeBytes / MiB, 440, 560);
    }

    [Fact]
    public void Any_record_is_refused_or_read_exactly()
    {
        var random = new Random(1);
        for (var i = 0; i < 300; i++)
        {
            var body = BacklogBounds.Empty(Entry(3).Id).Extend(9, 100).Extend(20, 50).Encode(1);
            body[random.Next(body.Length)] = (byte)random.Next(256);
            body = random.Next(4) == 0 ? body[..random.Next(body.Length)] : body;
            var failure = Record.Exception(() =>
            {
                var record = BacklogBounds.Decode(StoreRecords.EncodeRecord(body));
                Assert.Equal(body, record.Bounds.Encode(record.Generation));
                Assert.True(record.Bounds.SizeBytes >= 0 && record.Bounds.Last >= record.Bounds.Start.Index.Value);
            });
            Assert.True(failure is null or CodecException, $"{Convert.ToHexString(body)}: {failure}");
        }
    }

    private static SnapshotMetadata At(ulong index) => new(Entry(index).Id, Founding.Configuration);

    private static long Count(DbOptions database, string ticker) => long.Parse(
        database.GetStatisticsString().Split('\n').Single(line => line.StartsWith($"rocksdb.{ticker} ", StringComparison.Ordinal))
            .Split(' ')[^1]);

    private static List<StoreProblem> ProblemsOf(StoreInspection inspection)
    {
        var problems = new List<StoreProblem>();
        inspection.Verify(new InspectionTests.Trusting(), problems.Add);
        return problems;
    }

    private static async Task GrowAsync(IReplicaStorage storage, ulong first, ulong last, int entryBytes, ulong keepAfter)
    {
        var payload = new byte[entryBytes];
        await storage.WriteAsync(
            new() { Entries = [.. Append(first, last).Entries.Select(one => new LogEntry(one.Id, one.Kind, payload))] });
        await storage.State.ApplyAsync(Put("a", "1"), new(last));
        await storage.State.FlushAsync();
        await storage.Backlog!.CompactToAsync(At(last), new(keepAfter));
    }

    /// <summary>The backlog has the entries 3 to 6, and the log 7 and 8. All are applied.</summary>
    private static async Task<IReplicaBacklog> FillAsync(RocksDbReplicaStore store)
    {
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(Append(1, 8) with { HardState = new(new(1), new(1), default) });
        await storage.State.ApplyAsync(Put("a", "1"), new(8));
        await storage.State.FlushAsync();
        await storage.Backlog!.CompactToAsync(At(6), new(2));
        return storage.Backlog;
    }
}
