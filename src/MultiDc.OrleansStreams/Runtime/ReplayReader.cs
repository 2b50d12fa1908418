using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// Reads the pages of one activation for subscribers that are behind. Reads take turns, so that subscribers at the same position share
/// one, and a stream with many subscribers cannot fill the silo's queue of scans.
/// </summary>
internal sealed class ReplayReader(StreamLoop stream)
{
    private Task lastTurn = Task.CompletedTask;

    private PageCache Cache => stream.Provider.Replayed;

    /// <summary>Returns a page that continues after the cursor. Null if the activation has ended.</summary>
    public async Task<Page?> ReadAsync(Position cursor, int enoughEvents)
    {
        if (FindCached(cursor) is { } cached)
        {
            return cached;
        }

        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var earlier = lastTurn;
        lastTurn = turn.Task;
        try
        {
            await earlier;
            return FindCached(cursor) ?? await ReadFromStoreAsync(cursor, enoughEvents);
        }
        finally
        {
            turn.SetResult();
        }
    }

    public void Close() => Cache.RemoveAll(this);

    // A cached page may have events that were deleted since.
    private Page? FindCached(Position cursor) => cursor < stream.State.Head.Deleted ? null : Cache.Find(this, cursor);

    private async Task<Page?> ReadFromStoreAsync(Position cursor, int enoughEvents)
    {
        if (!stream.IsRunning)
        {
            return null;
        }

        var page = await stream.Store.ReadAsync(cursor, stream.State.Head, enoughEvents);
        if (stream.IsRunning)
        {
            Cache.Add(this, cursor, page);
        }

        return page;
    }
}
