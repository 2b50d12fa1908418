using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// Index trackers, which make indexes exact although some writers know nothing about them. See <see cref="TrackedIndex"/> for the rules.
/// </summary>
internal sealed partial class KeyValueStateMachine
{
    private readonly List<IndexTracker> trackers = [];

    // In the order of the trackers.
    private readonly List<TrackedKeys> trackedKeys = [];

    private void LoadTrackers(ReadOnlyMemory<byte>? row)
    {
        trackers.Clear();
        trackers.AddRange(StateRows.DecodeTrackers(row));
        trackedKeys.Clear();
        trackedKeys.AddRange(trackers.Select(static tracker => new TrackedKeys(tracker.Index)));
    }

    private void StoreTrackers() =>
        changed[StateRows.TrackersKey] = trackers.Count == 0 ? default(ReadOnlyMemory<byte>?) : StateRows.Encode(trackers);

    private SessionOutcome Track(LogIndex index, TrackOperation track)
    {
        var at = trackers.FindIndex(tracker => tracker.Index.IndexPrefix == track.Index.IndexPrefix);
        if (at >= 0 && trackers[at].Index != track.Index)
        {
            return SessionOutcome.PreconditionFailed;
        }

        switch (track.Step)
        {
            case TrackerStep.Install when at < 0:
                if (trackers.Count >= TrackedIndex.MaxOfShard)
                {
                    return Meet(SessionOutcome.LimitReached, LimitTexts.Trackers);
                }

                trackers.Add(new(track.Index, new(index.Value), IsComplete: false));
                trackedKeys.Add(new(track.Index));
                break;
            case TrackerStep.Complete:
                if (at < 0 || trackers[at].Generation != track.Generation)
                {
                    return SessionOutcome.PreconditionFailed;
                }

                trackers[at] = trackers[at] with { IsComplete = true };
                break;
            case TrackerStep.Remove when at >= 0:
                trackers.RemoveAt(at);
                trackedKeys.RemoveAt(at);
                break;
            default:
                return SessionOutcome.Applied;
        }

        StoreTrackers();
        return SessionOutcome.Applied;
    }

    /// <summary>Applies the trackers' rules to everything that an entry has written, so that no operation bypasses them.</summary>
    private async ValueTask ApplyTrackersAsync(LogIndex index, KeyValueCommand? command)
    {
        var maintained = (command as WriteCommand)?.Operation is BatchOperation several ? several.Maintains : null;
        var writtenByEntry = written.Count;
        for (var at = 0; at < trackers.Count; at++)
        {
            if (maintained?.Contains(trackers[at].Index) == true)
            {
                continue;
            }

            // The next build reads every state, so a reset needs no marks.
            var keys = trackedKeys[at];
            if (HasChangedIndex(keys, writtenByEntry))
            {
                trackers[at] = trackers[at] with { Generation = new(index.Value), IsComplete = false };
                StoreTrackers();
                continue;
            }

            for (var next = 0; next < writtenByEntry; next++)
            {
                if (written[next].After is not null && keys.IsState(written[next].Key.Span))
                {
                    await MarkAsync(index, keys.MarkOf(written[next].Key.Span));
                }
            }
        }
    }

    private bool HasChangedIndex(TrackedKeys keys, int count)
    {
        for (var at = 0; at < count; at++)
        {
            if (keys.IsOfIndex(written[at].Key.Span) && (written[at].Before is not null || written[at].After is not null))
            {
                return true;
            }
        }

        return false;
    }

    private async ValueTask MarkAsync(LogIndex index, ReadOnlyMemory<byte> mark)
    {
        var row = StateRows.EntryKey(mark.Span);
        await WriteAsync(index, mark, row, await HeadAsync(row), ReadOnlyMemory<byte>.Empty, default, changed);
    }

    private bool UsesTrackedKeys(BatchOperation part) =>
        trackers.Count > 0 && Array.Exists(KeyUse.Of(part), use => trackedKeys.Exists(keys => keys.Forbids(use)));

    // A tracker waits for the transactions that it would have rejected.
    private Intent[] FindHolders(TrackOperation track)
    {
        var keys = new TrackedKeys(track.Index);
        return Array.FindAll(Open.List().Intents, intent => Array.Exists(intent.Keys, keys.Forbids));
    }
}
