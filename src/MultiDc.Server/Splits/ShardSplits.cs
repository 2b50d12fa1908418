using MultiDc.Grains;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;
using MultiDc.Storage;

namespace MultiDc.Server.Splits;

/// <summary>What a replica does for the driver of a split.</summary>
internal sealed class ShardSplits(ReplicaPump pump, TimeProvider time)
{
    // Other requests wait while the pump reads rows one by one.
    private const int RowsOfTurn = 64;

    public async Task<ScanReply> ServeAsync(SplitRequest request, TimeSpan timeout)
    {
        var serving = ServeWithoutLimitAsync(request, timeout);
        return await new TimeLimit(time, timeout).WaitAsync(serving, timeout) ? await serving
            : Refuse(new(RejectionReason.Unavailable, "the step of a split was not done in time"));
    }

    private static ScanReply Refuse(ReadRejected why) => new([], false, why);

    private static ScanReply Answer(SplitReply reply) => new([], false, null) { Split = reply };

    private async Task<ScanReply> ServeWithoutLimitAsync(SplitRequest request, TimeSpan timeout)
    {
        // Only large imports wait. All other steps may be what ends a pause.
        var isUrgent = request.Command.Length <= SiloLoad.VitalWriteBytes;
        if (!isUrgent && !pump.Admission.AdmitsImport(request.Command.Length))
        {
            return Refuse(new(RejectionReason.Overloaded, "the shard's replicas are behind with earlier rows"));
        }

        var reply = request.Command.IsEmpty ? await pump.ReadAsync(state => LookAsync(state, request), Refuse, timeout, hasPriority: true)
            : (await pump.ProposeAsync(request.Command, timeout, hasPriority: isUrgent)).Result switch
            {
                Applied => await pump.ReadOwnStateAsync(state => LookAsync(state, request), Refuse),
                Rejected no => Refuse(ReadRejected.By(no.Reason, no.Detail, no.LeaderPlace)),
                _ => Refuse(new(RejectionReason.Unavailable, "the step of a split may not be committed")),
            };
        _ = reply.Split is SplitReply { Keys: null } ? pump.Size.CountAsync() : null;
        return request.From is { Pass: > 0 and var pass } && reply.Split is SplitReply { Rows.Length: > 0 } marks
            ? await ReadMarkedAsync(marks, pass, request.MaxBytes) : reply;
    }

    // A page of marks has no values yet.
    private async ValueTask<ScanReply> LookAsync(IReplicaState state, SplitRequest request)
    {
        var (split, size) = (pump.Split.State, pump.Size.Current);
        var reply = new SplitReply(split, state.Applied.Value, size?.Keys, size?.Bytes);
        var lastEnded = split.Phase == ShardPhase.Sealed && !pump.Open.HasIntents ? split.Round : split.Round - 1;
        if (request.From is not var (pass, after) || !split.IsMarking || pass > lastEnded)
        {
            return Answer(reply);
        }

        byte[] next = [.. after.Span, 0];
        var (from, to) = pass == 0 ? (next, StateRows.FirstIntent)
            : (StateRows.SplitMarkKey(pass, next), StateRows.SplitMarkKey(pass + 1, []));
        var (rows, bytes, count, end) = (new List<CopiedRow>(), 0L, 0, new CopyPosition(pass + 1, default));
        using var view = state.OpenView();
        await foreach (var row in view.ScanFirstAsync(from, to, isBackwards: false, request.MaxRows))
        {
            var key = pass == 0 ? row.Key : StateRows.PositionOfMark(row.Key).Row;
            if (StateRows.IsCopied(key.Span))
            {
                rows.Add(new(key, row.Value));
            }

            if (++count >= request.MaxRows || (bytes += key.Length + row.Value.Length) >= request.MaxBytes)
            {
                end = new(pass, key);
                break;
            }
        }

        return Answer(reply with { To = end, Rows = [.. rows] });
    }

    // A later value does no harm, because it has a mark in a later round.
    private async Task<ScanReply> ReadMarkedAsync(SplitReply marks, int pass, int maxBytes)
    {
        var (rows, bytes) = (new List<CopiedRow>(), 0L);
        foreach (var some in marks.Rows.Select(static mark => mark.Key).Chunk(RowsOfTurn).TakeWhile(_ => bytes < maxBytes))
        {
            await (pump.ReadsFromDisk ? pump.ReadAheadAsync(some.Select(StateRows.KeyOfEntryRow), maxBytes) : Task.CompletedTask);
            if (await pump.ReadOwnStateAsync(state => ReadAsync(state, some), static no => no) is { } refusal)
            {
                return Refuse(refusal);
            }
        }

        return Answer(marks with { Rows = [.. rows], To = rows.Count < marks.Rows.Length ? new(pass, rows[^1].Key) : marks.To });

        async ValueTask<ReadRejected?> ReadAsync(IReplicaState state, ReadOnlyMemory<byte>[] keys)
        {
            var window =
                new RowWindow(state, keys.Where(static key => key.Span[0] == StateRows.EntryPrefix).Select(StateRows.KeyOfEntryRow));
            foreach (var key in keys.TakeWhile(_ => bytes < maxBytes))
            {
                rows.Add(new(key, await window.GetAsync(key)));
                bytes += key.Length + (rows[^1].Value?.Length ?? 0);
            }

            return null;
        }
    }
}
