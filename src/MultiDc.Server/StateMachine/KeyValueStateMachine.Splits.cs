using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>This shard as a parent or a child in a split. All rows of earlier entries are in the store when a step is applied.</summary>
internal sealed partial class KeyValueStateMachine
{
    /// <summary>The most marks that one step deletes. Part of the replicated contract.</summary>
    public const int MaxSweptMarks = 4096;

    public SplitState Split { get; private set; } = SplitState.None;

    /// <summary>What clients are told by a shard that does not serve.</summary>
    public static ReadRejected RefusalIn(ShardPhase phase) => phase == ShardPhase.Retired
        ? new(RejectionReason.UnknownKeyspace, "the keyspace was split, and has other shards now")
        : new(RejectionReason.NotReady, "the keyspace pauses for a split");

    /// <summary>The result of a new write that must not happen. It does not use up its sequence. Null if the write may go on.</summary>
    private Rejected? RefusalBySplit(LogIndex index, WriteOperation operation)
    {
        // Transactions that are under way must end. A prepare is refused as busy.
        // A long pause must not cost locks. Children need not hear of a renewal: they open later, and give each lease a full life.
        if (Split.IsServing || operation is PrepareOperation or FinishOperation or AskOperation
            || (Split.Phase == ShardPhase.Sealed && operation is KeepAliveOperation))
        {
            return null;
        }

        var refusal = RefusalIn(Split.Phase);
        return new(refusal.Reason, refusal.Detail) { Revision = Split.Phase == ShardPhase.Retired ? new(index.Value) : null };
    }

    private void AddMarks()
    {
        foreach (var row in changed.Keys)
        {
            if (StateRows.IsCopied(row.Span))
            {
                rows.Changes.Add((StateRows.SplitMarkKey(Split.Round, row.Span), StateRows.Bound));
            }
        }
    }

    private async ValueTask ApplySplitAsync(EntryId entry, SplitCommand command)
    {
        var before = Split;
        Split = command.Step == SplitStep.Sweep ? await SweepAsync(command) : before.After(command, entry.Index);
        if (ReferenceEquals(Split, before))
        {
            return;
        }

        if (command.Step == SplitStep.Open)
        {
            // The clock needs a view of its own.
            using (var view = state.OpenView())
            {
                await LoadGuardsAsync(view);
                await LoadLeasesAsync(view);
                LoadTrackers(await view.GetAsync(StateRows.TrackersKey));
            }

            await LoadClockAsync();
            ClockEntry = entry;
        }

        if (command is { Step: SplitStep.Import, From: { Pass: 1, Row.IsEmpty: true } })
        {
            // A view makes the store write the rows that it holds back. At the opening, clients would wait for those of the first pass.
            state.OpenView().Dispose();
        }

        // Another driver may have imported the first rows.
        foreach (var copied in command.Rows.Where(one => IsBetween(before.Position, new(command.From.Pass, one.Key), Split.Position)))
        {
            var row = copied.Key;
            var value = copied.Value;
            var old = command.From.Pass > 0 && row.Span[0] == StateRows.EntryPrefix ? await CurrentAsync(row) : null;
            SizeChange += SizeOfRow(row, value) - SizeOfRow(row, old);
            changed[row] = value;
        }

        changed[StateRows.SplitKey] = StateRows.Encode(Split);
    }

    private static bool IsBetween(CopyPosition after, CopyPosition row, CopyPosition upTo) => after.IsBefore(row) && !upTo.IsBefore(row);

    private static ShardSize SizeOfRow(ReadOnlyMemory<byte> row, ReadOnlyMemory<byte>? value) =>
        value is { } present ? StateRows.SizeOf(new(row, present)) : default;

    private async ValueTask<SplitState> SweepAsync(SplitCommand command)
    {
        if (command.Split != Split.Split || command.Round <= Split.Position.Pass)
        {
            return Split;
        }

        var marks = await RowsOfBoundKeysAsync(
            StateRows.SplitMarkKey(Split.Position.Pass, Split.Position.Row.Span), StateRows.SplitMarkKey(command.Round, []), MaxSweptMarks);
        Array.ForEach(marks, mark => changed[mark] = null);
        return Split with { Position = marks.Length < MaxSweptMarks ? new(command.Round, default) : StateRows.PositionOfMark(marks[^1]) };
    }

    /// <summary>
    /// All children get a parent's leases. Only one that has all the keys of a lease may use it. Otherwise its holder would believe that
    /// keys live on, while they end in another child.
    /// </summary>
    private async ValueTask<bool> IsPartedAsync(LeaseId lease)
    {
        if (lease.Value >= Split.OpenedAt)
        {
            return false;
        }

        // Both as they were before the batch that is being applied.
        var key = StateRows.LeaseKey(lease);
        return (changed.TryGetValue(key, out var row) ? row : await state.GetAsync(key)) is { } bytes
            && StateRows.DecodeLease(bytes.Span) is var record && record.RenewedAt.Value < Split.OpenedAt
            && (record.Keys == 0 || (await RowsOfLeaseAsync(lease)).Length != record.Keys);
    }
}
