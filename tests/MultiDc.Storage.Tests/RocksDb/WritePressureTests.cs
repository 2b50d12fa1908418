using MultiDc.Raft;

namespace MultiDc.Storage.Tests;

public sealed class WritePressureTests : IDisposable
{
    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    [Fact]
    public async Task The_pressure_is_full_long_before_RocksDB_stalls_and_ends_with_the_merge()
    {
        using var meters = new TestMeterFactory();
        using var readings = new MeterReadings(meters);
        var options = RocksDbTestStore.Options(folders.New()) with { WriteBufferBytes = 1024 * 1024 };
        await using var store = await RocksDbReplicaStore.OpenAsync(options, meters: meters);
        var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(RocksDbTestStore.Append(1, 100));

        // As if merges could not keep up.
        store.Database.Change(store.Database.State, "level0_file_num_compaction_trigger", $"{WritePressure.DelayAtFiles}");
        var seen = new List<(double Pressure, double Stalls)>();
        for (var files = 1UL; files < WritePressure.DelayAtFiles; files++)
        {
            await storage.State.ApplyAsync(RocksDbTestStore.Put("a", $"{files}"), new LogIndex(files));
            await storage.State.FlushAsync();
            seen.Add(Observe());
        }

        Assert.Equal([(0, 0), (0.5, 0), (1, 0), (1, 0)], new[] { seen[15], seen[31], seen[47], seen[^1] });
        await storage.State.ApplyAsync(RocksDbTestStore.Put("a", "last"), new LogIndex(100));
        await storage.State.FlushAsync();
        store.Database.Rewrite(store.Database.State, null, null);
        Assert.True(Observe() is (0, > 0), $"{Observe()}");

        (double, double) Observe()
        {
            readings.Clear();
            readings.Observe();
            return (readings.SumOf("multidc.store.pressure"), readings.SumOf("multidc.store.stalls"));
        }
    }

    [Fact]
    public void Rows_are_reclaimed_in_pieces_that_cover_all_keys_and_end_with_a_file()
    {
        var pieces = RowReclaimer.Divide([([1], 5), ([2], 5), ([2], 10), ([3], 1), ([4], 9)], pieceBytes: 10);
        Assert.Equal(
            ["-02", "0200-03", "0300-"],
            pieces.Select(static piece => $"{Convert.ToHexString(piece.First ?? [])}-{Convert.ToHexString(piece.Last ?? [])}"));
    }
}
