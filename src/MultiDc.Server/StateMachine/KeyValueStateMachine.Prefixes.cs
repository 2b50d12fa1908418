using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>The parts of a batch that concern all keys with a prefix.</summary>
internal sealed partial class KeyValueStateMachine
{
    // Zero outside a batch.
    private (int Keys, long ValueBytes) deletedByPrefixes;

    private async ValueTask<SessionOutcome> DeletePrefixAsync(ReadOnlyMemory<byte> prefix)
    {
        if (await FindRowsAsync(prefix, DeletePrefixOperation.MaxKeys - deletedByPrefixes.Keys) is not { } found)
        {
            return Meet(SessionOutcome.OutOfRange, LimitTexts.Prefixes);
        }

        // Watchers must get the same order from all replicas.
        found.Sort(static (one, other) => one.Row.Span.SequenceCompareTo(other.Row.Span));
        foreach (var (row, head) in found)
        {
            var (key, isFirstChange) = (StateRows.KeyOfEntryRow(row), !batch.ContainsKey(row));
            batch[row] = null;
            deletedByPrefixes = (deletedByPrefixes.Keys + 1, deletedByPrefixes.ValueBytes + head.ValueBytes);
            NoteWritten(key, head, null, default, isFirstChange);
            await BindAsync(key, head.Lease, default, batch);
        }

        return SessionOutcome.Applied;
    }

    /// <summary>The rows of the keys with a prefix, in any order. Null if they are too many, or too large.</summary>
    private async ValueTask<List<(ReadOnlyMemory<byte> Row, EntryHead Head)>?> FindRowsAsync(ReadOnlyMemory<byte> prefix, int most)
    {
        // The state lacks the changes of this batch, and of the entries that are applied together with it.
        var first = StateRows.EntryKey(prefix.Span);
        List<(ReadOnlyMemory<byte> Row, EntryHead Head)> found =
        [
            .. batch.Concat(changed.Where(row => !batch.ContainsKey(row.Key)))
                .Where(row => row.Value is not null && row.Key.Span.StartsWith(first.Span))
                .Select(static row => (row.Key, StateRows.DecodeHead(row.Value!.Value.Span))),
        ];
        var leftBytes = DeletePrefixOperation.MaxValueBytes - deletedByPrefixes.ValueBytes
            - found.Sum(static one => (long)one.Head.ValueBytes);
        using var view = state.OpenView();
        await foreach (var row in view.ScanFirstAsync(first, StateRows.AfterPrefix(prefix.Span), isBackwards: false, most + 1))
        {
            RowsRead = unchecked(RowsRead + 1);
            if (!batch.ContainsKey(row.Key) && !changed.ContainsKey(row.Key))
            {
                found.Add((row.Key, StateRows.DecodeHead(row.Value.Span)));
                leftBytes -= found[^1].Head.ValueBytes;
            }

            if (found.Count > most || leftBytes < 0)
            {
                break;
            }
        }

        return found.Count > most || leftBytes < 0 ? null : found;
    }
}
