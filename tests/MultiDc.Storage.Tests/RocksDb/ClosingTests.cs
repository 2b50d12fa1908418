using MultiDc.Raft;

namespace MultiDc.Storage.Tests;

public sealed class ClosingTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_busy_store_leaves_no_write_ahead_log_to_replay_unless_its_disk_is_full(bool isFull)
    {
        using var folder = new TemporaryFolder();
        var freeBytes = long.MaxValue;
        LogEntry[] log = [.. Enumerable.Range(1, 100).Select(static i => RocksDbTestStore.Entry((ulong)i, new string('x', 100_000)))];
        var options = RocksDbTestStore.Options(folder.Path) with { FreeSpaceProbe = () => freeBytes };
        await using (var store = await RocksDbReplicaStore.OpenAsync(options))
        {
            await using (var storage = await store.OpenReplicaAsync())
            {
                await storage.WriteAsync(new() { Entries = log });
                await storage.State.ApplyAsync(RocksDbTestStore.Put("k", "v"), log[^1].Index);
            }

            freeBytes = isFull ? 0 : freeBytes;
        }

        Assert.Equal(isFull, new StoreFiles(folder.Path).HasLoggedWrites);
        await using var restarted = await RocksDbTestStore.OpenAsync(folder.Path);
        await using var again = await restarted.OpenReplicaAsync();
        Assert.Equal(log.Select(static entry => entry.Id), again.Recovered.Entries.Select(static entry => entry.Id));
    }
}
