using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>The parts of a batch that concern all keys with a prefix.</summary>
internal sealed partial class KeyValueStateMachine
{
    // Zero outside a batch.
    private int deletedByPrefixes;

    private async ValueTask<SessionOutcome> DeletePrefixAsync(ReadOnlyMemory<byte> prefix)
    {
        if (await FindRowsAsync(prefix, DeletePrefixOperation.MaxKeys - deletedByPrefixes) is not { } found)
        {
            return Meet(SessionOutcome.OutOfRange, LimitTexts.Prefixes);
        }

        // Watchers must get the same order from all replicas.
        found.Sort(static (one, other) => one.Row.Span.SequenceCompareTo(other.Row.Span));
        deletedByPrefixes += found.Count;
        foreach (var (row, head) in found)
        {
            var (key, isFirstChange) = (StateRows.KeyOfEntryRow(row), !batch.ContainsKey(row));
            batch[row] = null;
            NoteWritten(key, head, null, default, isFirstChange);
            await BindAsync(key, head.Lease, default, batch);
        }

        return SessionOutcome.Applied;
    }

    /// <summary>The rows of the keys with a prefix, in any order. Null if there are too many.</summary>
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
        using var view = state.OpenView();
        await foreach (var row in view.ScanFirstAsync(first, StateRows.AfterPrefix(prefix.Span), isBackwards: false, most + 1))
        {
            RowsRead = unchecked(RowsRead + 1);
            if (!batch.ContainsKey(row.Key) && !changed.ContainsKey(row.Key))
            {
                found.Add((row.Key, StateRows.DecodeHead(row.Value.Span)));
            }

            if (found.Count > most)
            {
                break;
            }
        }

        return found.Count > most ? null : found;
    }
}
