using MultiDc.Grains;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>Reads entries from the rows. The pump decides when the state is fresh enough.</summary>
internal static class KeyValueReader
{
    // The pump waits while a page is read, so pages are small.
    private const int MaxPageBytes = 256 * 1024;

    // A value that is left out still lies in its key's row. But stepping over it costs far less than sending it.
    private const int SkipFactor = 16;

    /// <summary>The maximum number of entries in a page.</summary>
    public const int MaxPageEntries = 1000;

    public static async ValueTask<KeyValueEntry?> GetAsync(IReplicaState state, ReadOnlyMemory<byte> key) =>
        await state.GetAsync(StateRows.EntryKey(key.Span)) is { } row ? StateRows.DecodeEntry(key, row) : null;

    /// <summary>Has the store bring the rows of these keys into memory. See <see cref="IReplicaState.ReadAheadAsync"/>.</summary>
    public static Task ReadAheadAsync(IReplicaState state, IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes) =>
        state.ReadAheadAsync(keys.Select(static key => StateRows.EntryKey(key.Span)), maxBytes);

    public static async ValueTask<ScanReply> ScanAsync(IReplicaState state, ScanRequest request)
    {
        using var view = state.OpenView();
        var page = await ReadPageAsync(view, request);
        if (!request.ReportsTrackers)
        {
            return page;
        }

        var trackers = StateRows.DecodeTrackers(await view.GetAsync(StateRows.TrackersKey));
        return page with { Trackers = Array.FindAll(trackers, tracker => new TrackedKeys(tracker.Index).Overlaps(request.Prefix.Span)) };
    }

    private static async ValueTask<ScanReply> ReadPageAsync(IReplicaStateView view, ScanRequest request)
    {
        var maxEntries = Math.Clamp(request.MaxEntries, 1, MaxPageEntries);
        var entries = new List<KeyValueEntry>();
        var bytes = 0;

        // One more row shows whether more follow.
        await foreach (var row in view.ScanFirstAsync(FirstRow(request), EndOf(request), request.Backwards, maxEntries + 1))
        {
            if (entries.Count == maxEntries || bytes > MaxPageBytes)
            {
                return new(entries, true, null, new(view.Applied.Value)) { IsBackwards = request.Backwards };
            }

            var entry = StateRows.DecodeEntry(StateRows.KeyOfEntryRow(row.Key), row.Value);
            var needsValue = request.NeedsValueOf(entry.Key.Span);
            entries.Add(needsValue ? entry : entry with { Value = default });
            bytes += row.Key.Length + (needsValue || request.CountsOnly ? row.Value.Length : row.Value.Length / SkipFactor);
        }

        return new(entries, false, null, new(view.Applied.Value)) { IsBackwards = request.Backwards };
    }

    public static ReadOnlyMemory<byte> EndOf(ScanRequest request)
    {
        var end = StateRows.AfterPrefix(request.Prefix.Span);
        return request.Before is { } before && StateRows.EntryKey(before.Span) is var row && row.Span.SequenceCompareTo(end.Span) < 0 ? row
            : end;
    }

    public static ReadOnlyMemory<byte> FirstRow(ScanRequest request)
    {
        var prefix = StateRows.EntryKey(request.Prefix.Span);
        if (request.After is not { } after)
        {
            return prefix;
        }

        // The next key after "after" is "after" with an additional zero byte.
        var next = StateRows.EntryKey([.. after.Span, 0]);
        return next.Span.SequenceCompareTo(prefix.Span) < 0 ? prefix : next;
    }
}
