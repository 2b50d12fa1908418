using MultiDc.Grains;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Serving;

/// <summary>
/// Replaces the page of a client that only counts with a much longer one. The page was read linearizably, so any later state is fresh
/// enough. The pump only opens a view. If the silo is busy with other counts, the page stays as short as it is.
/// </summary>
internal sealed class KeyCounter(ReplicaPump pump, TimeProvider time)
{
    private const int RowsBetweenChecks = 16;

    // A client takes a late answer for overload. So waiting and counting together get only a part of its time limit.
    private const int PartsOfTimeout = 5;
    private static readonly TimeSpan LongestCount = TimeSpan.FromMilliseconds(160);

    public async Task<ScanReply> CountOnAsync(ScanRequest request, ScanReply page)
    {
        if (page.Entries is not [.., var last] || request.Backwards)
        {
            return page;
        }

        page = page with { Entries = new[] { last }, KeysLeftOut = page.Entries.Count - 1 };
        if (!page.HasMore || pump.Size.Lanes?.Clients is not { } lane)
        {
            return page;
        }

        if (request is { Prefix.IsEmpty: true, After: null or { IsEmpty: true }, Before: null }
            && await pump.ReadOwnStateAsync(state => ValueTask.FromResult(CountAll(state)), static _ => null) is { } all)
        {
            return all;
        }

        var length = TimeSpan.FromTicks(Math.Clamp(request.Timeout.Ticks / PartsOfTimeout, 0, LongestCount.Ticks));
        var startedAt = time.GetTimestamp();
        if (!await CountLanes.EnterAsync(lane, length, pump.Metrics, CancellationToken.None))
        {
            return page;
        }

        try
        {
            var opened = await pump.ReadOwnStateAsync(state => ValueTask.FromResult(Open(state, request, last.Key)), static _ => null);
            return opened is null ? page : await CountAsync(opened, page, length - time.GetElapsedTime(startedAt));
        }
        catch (Exception exception) when (exception is FencedException or ObjectDisposedException or IOException)
        {
            // The pump reads the next page, and handles what is wrong with the store.
            return page;
        }
        finally
        {
            lane.Release();
        }
    }

    private ScanReply? CountAll(IReplicaState state) => pump.Size.Current is { } size && pump.Open.ListWritten().Length == 0
        ? new([], false, null, new(state.Applied.Value)) { KeysLeftOut = size.Keys, LastTransaction = pump.LastTransaction }
        : null;

    // The count ends before the first key that an intent writes, and the next page waits for that one. Null if that gains nothing.
    private Opened? Open(IReplicaState state, ScanRequest keys, ReadOnlyMemory<byte> lastOfPage)
    {
        var isCut = false;
        foreach (var (key, _) in pump.Open.ListWritten())
        {
            if (keys.Covers(key.Span))
            {
                (keys, isCut) = (keys with { Before = key }, true);
            }
        }

        return keys.Covers(lastOfPage.Span) ? new(state.OpenView(), keys, isCut, pump.LastTransaction) : null;
    }

    // It counts the page's keys again, because the client corrects each page from one revision.
    private async Task<ScanReply> CountAsync(Opened opened, ScanReply page, TimeSpan length)
    {
        using var view = opened.View;
        var (startedAt, count, hasMore, last) = (time.GetTimestamp(), 0L, opened.IsCut, default(StateRow));
        await foreach (var row in view.ScanUncachedAsync(KeyValueReader.FirstRow(opened.Keys), KeyValueReader.EndOf(opened.Keys)))
        {
            last = row;
            if (++count > page.KeysLeftOut && count % RowsBetweenChecks == 0 && time.GetElapsedTime(startedAt) >= length)
            {
                hasMore = true;
                break;
            }
        }

        if (count == 0)
        {
            return page;
        }

        var end = StateRows.DecodeEntry(StateRows.KeyOfEntryRow(last.Key), last.Value);
        return new(new[] { end with { Value = default } }, hasMore, null, new(view.Applied.Value))
        {
            KeysLeftOut = count - 1,
            LastTransaction = opened.LastTransaction,
        };
    }

    private sealed record Opened(IReplicaStateView View, ScanRequest Keys, bool IsCut, Revision LastTransaction);
}
