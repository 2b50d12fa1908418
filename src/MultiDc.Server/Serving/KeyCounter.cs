using MultiDc.Grains;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Serving;

/// <summary>
/// Turns the page of a client that only counts into a much longer one. The page was read linearizably, so any later state is fresh enough
/// for the rest. The pump only opens a view. If the silo is busy with other counts, the page stays as short as it is.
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
            var rest = request with { After = last.Key };
            return await pump.ReadOwnStateAsync(state => ValueTask.FromResult<Rest?>(Open(state, rest)), static _ => null) is { } opened
                ? await CountAsync(opened, page, length - time.GetElapsedTime(startedAt))
                : page;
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
        ? new([], false, null, new(state.Applied.Value)) { KeysLeftOut = size.Keys }
        : null;

    // The count ends before the first key that an intent writes. The next page waits for that one.
    private Rest Open(IReplicaState state, ScanRequest keys)
    {
        var isCut = false;
        foreach (var (key, _) in pump.Open.ListWritten())
        {
            if (KeyValueReader.Covers(keys, key.Span))
            {
                (keys, isCut) = (keys with { Before = key }, true);
            }
        }

        return new(state.OpenView(), keys, isCut);
    }

    private async Task<ScanReply> CountAsync(Rest rest, ScanReply page, TimeSpan length)
    {
        using var view = rest.View;
        var (startedAt, count, hasMore, last) = (time.GetTimestamp(), 0L, rest.IsCut, default(StateRow));
        await foreach (var row in view.ScanUncachedAsync(KeyValueReader.FirstRow(rest.Keys), KeyValueReader.EndOf(rest.Keys)))
        {
            last = row;
            if (++count % RowsBetweenChecks == 0 && time.GetElapsedTime(startedAt) >= length)
            {
                hasMore = true;
                break;
            }
        }

        var end = count == 0 ? page.Entries[0] : StateRows.DecodeEntry(StateRows.KeyOfEntryRow(last.Key), last.Value);
        return new(new[] { end with { Value = default } }, hasMore, null, new(view.Applied.Value))
        {
            KeysLeftOut = page.KeysLeftOut + count,
        };
    }

    private sealed record Rest(IReplicaStateView View, ScanRequest Keys, bool IsCut);
}
