using MultiDc.Raft;

namespace MultiDc.Storage.Tests;

public sealed class ScanPageTests : IDisposable
{
    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    /// <summary>A client's page ends after 256 entries or 256 KiB. Its reader looks at one more row, to see if there is one.</summary>
    [Theory]
    [InlineData(100_000, 3, false)]
    [InlineData(100_000, 3, true)]
    [InlineData(1_000, 256, false)]
    public async Task The_row_after_a_full_page_does_not_cost_another_page(int valueBytes, int rowsOfPage, bool isBackwards)
    {
        await using var store = await RocksDbTestStore.OpenAsync(folders.New());
        await using var storage = await store.OpenReplicaAsync();
        await storage.WriteAsync(RocksDbTestStore.Append(1, 1));
        var batch = new StateBatch();
        for (var i = 0; i < 3 * rowsOfPage; i++)
        {
            batch.Changes.Add((BitConverter.GetBytes(i), new byte[valueBytes]));
        }

        await storage.State.ApplyAsync(batch, new LogIndex(1));
        using var view = storage.State.OpenView();
        await using var rows = (isBackwards ? view.ScanBackwardsAsync(default, null) : view.ScanAsync(default, null)).GetAsyncEnumerator();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i <= rowsOfPage; i++)
        {
            // The view yields before it reads another page.
            var next = rows.MoveNextAsync();
            var wasRead = next.IsCompleted;
            Assert.True(await next);
            Assert.True(wasRead, $"row {i + 1} has caused another page");
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, rowsOfPage * valueBytes, 2 * rowsOfPage * valueBytes);
    }
}
