using MultiDc.Raft;

namespace MultiDc.Storage.Tests;

[Trait("Tier", "cluster")]
public sealed class RecoveryMemoryTests : IDisposable
{
    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    [Fact]
    public async Task Logs_that_are_larger_than_the_memory_are_compacted_when_they_are_opened()
    {
        const int budget = 100_000;
        var options = RocksDbTestStore.Options(folders.New());
        var changed = new GroupConfiguration([new ReplicaId(1), new ReplicaId(2)]);
        var payload = new System.Buffers.ArrayBufferWriter<byte>();
        ConfigurationCodec.Encode(changed, payload);
        LogEntry[] log = [.. Enumerable.Range(1, 100).Select(static i => RocksDbTestStore.Entry((ulong)i, new string('x', 1000)))];
        log[4] = new(log[4].Id, EntryKind.Configuration, payload.WrittenMemory);
        ReplicaName[] names = [.. Enumerable.Range(0, 4).Select(static i => new ReplicaName($"orders/{i}@east"))];
        await using (var store = await RocksDbReplicaStore.OpenAsync(options))
        {
            foreach (var name in names)
            {
                await using var storage = await store.OpenReplicaAsync(name);
                await storage.WriteAsync(new() { Entries = log });
                await storage.State.ApplyAsync(RocksDbTestStore.Put("k", "v"), new LogIndex(98));
            }
        }

        await using var smaller = await RocksDbReplicaStore.OpenAsync(options with { MaxRecoveredBytes = budget });
        List<IReplicaStorage> opened = [];
        foreach (var name in names)
        {
            opened.Add(await smaller.OpenReplicaAsync(name));
        }

        var bytes = opened.Sum(static storage => storage.Recovered.Entries.Sum(static entry => entry.SizeBytes));
        Assert.InRange(bytes, budget / 2, budget + 8000);
        var last = opened[^1];
        Assert.Equal(log[97].Id, last.Recovered.Snapshot.LastIncluded);
        Assert.Equal(changed.Voters.AsEnumerable(), last.Recovered.Snapshot.Configuration.Voters.AsEnumerable());
        Assert.Equal([log[98].Id, log[99].Id], last.Recovered.Entries.Select(static entry => entry.Id));

        last.ForgetRecoveredEntries();
        Assert.Empty(last.Recovered.Entries);
        Assert.Equal(log[99].Id, last.Recovered.LastEntry);
        await last.WriteAsync(RocksDbTestStore.Append(101, 101));
        foreach (var storage in opened)
        {
            await storage.DisposeAsync();
        }

        // Now there is room, but the store has compacted the log too.
        await using var again = await smaller.OpenReplicaAsync(names[^1]);
        Assert.Equal(3, again.Recovered.Entries.Count);
    }
}
