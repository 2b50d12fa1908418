using MultiDc.Raft;
using MultiDc.Storage;

namespace MultiDc.Testing.Storage;

// Compacted entries that stay for other members.
public abstract partial class ReplicaStoreConformance
{
    [Fact]
    public async Task A_backlog_survives_a_crash_is_not_recovered_and_is_read_in_pages()
    {
        var size = (await OpenWithBacklogAsync()).Backlog!.SizeBytes;
        await underTest.CrashAsync();
        var storage = await OpenAsync();
        var backlog = storage.Backlog!;

        AssertEntries(Entries(91, 99), storage.Recovered.Entries);
        Assert.Equal(size, backlog.SizeBytes);
        await AssertBacklogAsync(backlog, Entry(10).Id, Entries(11, 90));
        foreach (var after in new ulong[] { 10, 20 })
        {
            AssertEntries([Entry(after + 1)], (await backlog.ReadAsync(new(after), 0))!.Entries);
            AssertEntries(Entries(after + 1, after + 3), (await backlog.ReadAsync(new(after), 3 * Entry(11).SizeBytes))!.Entries);
        }

        await backlog.CompactToAsync(SnapshotAt(90), new(50));
        Assert.InRange(backlog.SizeBytes, size / 3, size * 2 / 3);
    }

    [Fact]
    public async Task A_fenced_opening_shortens_no_backlog_and_an_erasure_empties_it()
    {
        var earlier = (await OpenWithBacklogAsync()).Backlog!;
        var later = await OpenAsync();
        await Assert.ThrowsAsync<FencedException>(async () => await earlier.CompactToAsync(SnapshotAt(90), new(50)));
        await AssertBacklogAsync(later.Backlog!, Entry(10).Id, Entries(11, 90));

        await Store.EraseAsync(Shard);
        await underTest.CrashAsync();
        var erased = await OpenAsync();
        await AssertBacklogAsync(erased.Backlog!, erased.Recovered.Snapshot.LastIncluded, []);
        Assert.Null(await erased.Backlog!.ReadAsync(new(50), 100));
    }

    [Fact]
    public async Task A_read_of_the_backlog_beside_a_trim_gets_its_entries_or_nothing()
    {
        var backlog = (await OpenWithBacklogAsync()).Backlog!;
        for (var start = 14UL; start < 90; start += 4)
        {
            var trim = backlog.CompactToAsync(SnapshotAt(90), new(start)).AsTask();
            var (dropped, kept) = (backlog.ReadAsync(new(start - 1), 1).AsTask(), backlog.ReadAsync(new(start), 1).AsTask());
            await trim;
            AssertEntries([Entry(start + 1)], (await kept)!.Entries);
            if (await dropped is { } page)
            {
                AssertEntries([Entry(start)], page.Entries);
            }
        }
    }

    private static async Task AssertBacklogAsync(IReplicaBacklog backlog, EntryId start, IReadOnlyList<LogEntry> expected)
    {
        Assert.Equal((start, expected.Count > 0), (backlog.Start, backlog.SizeBytes > 0));
        var (read, previous) = (new List<LogEntry>(), start);
        while (await backlog.ReadAsync(previous.Index, 200) is { } page)
        {
            Assert.Equal(previous, page.Previous);
            read.AddRange(page.Entries);
            previous = page.Entries[^1].Id;
        }

        AssertEntries(expected, read);
        Assert.True(start.Index.Value == 0 || await backlog.ReadAsync(new(start.Index.Value - 1), 200) is null);
    }

    /// <summary>The backlog has the entries 11 to 90, and the log goes on to 99.</summary>
    private async Task<IReplicaStorage> OpenWithBacklogAsync()
    {
        var storage = await OpenWithLogAsync(99);
        await storage.State.ApplyAsync(Batch(("a", "1")), new(90));
        await storage.State.FlushAsync();
        await storage.Backlog!.CompactToAsync(SnapshotAt(90), new(10));
        return storage;
    }
}
