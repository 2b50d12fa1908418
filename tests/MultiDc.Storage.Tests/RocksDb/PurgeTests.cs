using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;

namespace MultiDc.Storage.Tests;

/// <summary>Searches the bytes of the data folder for what was deleted.</summary>
public sealed class PurgeTests : IDisposable
{
    // They repeat nothing, so compression leaves them as they are. The key is the last one of its file, which the manifest names.
    private const string Key = "zQ7xKp2Wm9Lc4Rv8";
    private const string Value = "Hn3Bt6Yd1Gs5Fj0E";
    private const string Kept = "uA8oI2eM7wX4qZ9k";

    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    [Theory]
    [InlineData("deleted")]
    [InlineData("deleted before a flush")]
    [InlineData("deleted before a restart")]
    [InlineData("erased")]
    public async Task Neither_key_nor_value_is_left(string how)
    {
        var folder = folders.New();
        var store = await RocksDbTestStore.OpenAsync(folder);
        var replica = await WriteAsync(store);

        // After the delete, RocksDB may merge the files at any time.
        Assert.NotEmpty(FolderSearch.FilesWith(folder, Value));
        if (how != "deleted before a flush")
        {
            await replica.State.FlushAsync();
        }

        await (how == "erased" ? store.EraseAsync(RocksDbTestStore.Shard).AsTask() : DeleteAsync(replica));
        if (how == "deleted before a restart")
        {
            await store.DisposeAsync();
            store = await RocksDbTestStore.OpenAsync(folder);
        }

        await using (store)
        {
            await store.Reclaiming;
            await store.PurgeAsync();

            await FolderSearch.RequireGoneAsync(folder, Key, Value);
        }

        await using var reopened = await RocksDbTestStore.OpenAsync(folder);
        var row = await (await reopened.OpenReplicaAsync()).State.GetAsync("kept"u8.ToArray());
        Assert.Equal(how == "erased" ? null : Kept, row is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null);
    }

    [Fact]
    public async Task It_waits_for_a_view_that_still_sees_the_row()
    {
        var (folder, time) = (folders.New(), new FakeTimeProvider());
        await using var store = await RocksDbReplicaStore.OpenAsync(RocksDbTestStore.Options(folder), time);
        var replica = await WriteAsync(store);
        await replica.State.FlushAsync();
        var view = replica.State.OpenView();
        await DeleteAsync(replica);

        var purge = store.PurgeAsync();
        Assert.NotSame(purge, await Task.WhenAny(purge, Task.Delay(500)));
        view.Dispose();
        while (await Task.WhenAny(purge, Task.Delay(10)) != purge)
        {
            time.Advance(TimeSpan.FromSeconds(1));
        }

        await purge;
        await FolderSearch.RequireGoneAsync(folder, Key, Value);
    }

    [Fact]
    public async Task Rows_that_have_not_changed_are_not_rewritten()
    {
        var folder = folders.New();
        await using var store = await RocksDbTestStore.OpenAsync(folder);
        await DeleteAsync(await WriteAsync(store));
        await store.PurgeAsync();
        await FolderSearch.RequireGoneAsync(folder, Value);
        var file = Assert.Single(FolderSearch.FilesWith(folder, Kept));

        await store.PurgeAsync();

        Assert.Equal([file], FolderSearch.FilesWith(folder, Kept));
    }

    private static async Task<IReplicaStorage> WriteAsync(RocksDbReplicaStore store)
    {
        var replica = await store.OpenReplicaAsync();
        await replica.WriteAsync(
            new() { Entries = [RocksDbTestStore.Entry(1), RocksDbTestStore.Entry(2, Key + Value), RocksDbTestStore.Entry(3, Key)] });
        await replica.State.ApplyAsync(RocksDbTestStore.Put("kept", Kept), new(1));
        await replica.State.ApplyAsync(RocksDbTestStore.Put(Key, Value), new(2));
        return replica;
    }

    private static async Task DeleteAsync(IReplicaStorage replica)
    {
        var batch = new StateBatch();
        batch.Changes.Add((Encoding.UTF8.GetBytes(Key), null));
        await replica.State.ApplyAsync(batch, new(3));
        await replica.State.FlushAsync();
        await replica.CompactToAsync(new SnapshotMetadata(RocksDbTestStore.Entry(3).Id, RocksDbTestStore.Founding.Configuration));
    }
}
