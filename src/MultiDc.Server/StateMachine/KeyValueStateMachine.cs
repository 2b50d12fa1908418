using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>The result of applying one command.</summary>
/// <param name="Result">The result for the caller.</param>
/// <param name="Session">The session that the command has opened, if any.</param>
/// <param name="Holders">The intents for which the write has to wait. Null if it need not wait.</param>
internal readonly record struct ApplyResult(WriteResult Result, SessionId? Session = null, Intent[]? Holders = null);

/// <summary>
/// The keys and sessions of one shard. The result of applying depends only on the entry and the state, so all replicas agree. Entries are
/// applied in batches. The changed rows and the applied index of a batch reach the store in one atomic write.
/// </summary>
internal sealed partial class KeyValueStateMachine(IReplicaState state, KeyRange range)
{
    /// <summary>
    /// The greatest number of sessions of a shard. Part of the replicated contract: replicas with different limits would diverge.
    /// </summary>
    public const int MaxSessions = 4096;

    private readonly SessionTable sessions = new(MaxSessions);

    // Rows that the current batch has changed, and that are not in the store yet. Null: deleted.
    private readonly Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> changed = new(ByteMemoryComparer.Instance);

    // The rows of "changed" in the form that the store takes.
    private readonly StateBatch rows = new();

    // The limit that each session's last write has met, if any. It only words the result, so it is not stored.
    private readonly Dictionary<SessionId, string> limitsMet = [];

    // The same for the write that is being applied.
    private string? limitMet;

    // Only during an apply.
    private RowWindow? window;

    /// <summary>Reads the sessions from the state, after it was opened or replaced by a snapshot.</summary>
    public async ValueTask LoadAsync()
    {
        (SizeChange, Loads) = (default, Loads + 1);
        Expiring.Clear();
        await LoadFromViewAsync();
        await LoadClockAsync();
    }

    // A store has few views. Replicas that hold one while they wait for a second can wait for each other.
    private async ValueTask LoadFromViewAsync()
    {
        var known = new List<(SessionId, SessionRecord)>();
        using var view = state.OpenView();
        (isMarked, Split) = (false, SplitState.None);
        LoadTrackers(null);
        sessionsWithEntries.Clear();
        await foreach (var row in view.ScanAsync(StateRows.FirstSession, StateRows.AfterSessions))
        {
            if (StateRows.IsTransactionMark(row))
            {
                isMarked = true;
                continue;
            }

            if (row.Key.Span.SequenceEqual(StateRows.SplitKey.Span))
            {
                Split = StateRows.DecodeSplit(row.Value);
                continue;
            }

            if (StateRows.IsTrackersRow(row.Key.Span))
            {
                LoadTrackers(row.Value);
                continue;
            }

            var session = StateRows.SessionOfRow(row.Key.Span);
            known.Add((session, StateRows.DecodeSession(row.Value.Span)));
            NoteEntries(session, StateRows.DecodeAnswer(row.Value));
        }

        sessions.Load(known);
        WasNeverWritten = known.Count == 0 && Split.Split == 0;
        limitsMet.Clear();
        await LoadGuardsAsync(view);
        await LoadLeasesAsync(view);
        await LoadTransactionsAsync(view);
    }

    /// <summary>Counts the rows that entries have read. It wraps around. Any thread may read it.</summary>
    public int RowsRead { get; private set; }

    /// <summary>
    /// Applies committed entries, in order. It begins no further one when it has read <paramref name="maxRows"/> rows, or has expanded
    /// patches to <paramref name="maxExpandedBytes"/>.
    /// </summary>
    /// <returns>One result for each applied entry. An entry that is not a command changes nothing and succeeds.</returns>
    public async ValueTask<ApplyResult[]> ApplyAsync(
        IReadOnlyList<LogEntry> entries, int maxRows = int.MaxValue, RowWindow? oldRows = null, long maxExpandedBytes = long.MaxValue)
    {
        window = oldRows;
        var results = new ApplyResult[entries.Count];
        changed.Clear();
        changes.Clear();
        deletesOfAbsentKeys.Clear();
        rows.FreedBytes = 0;
        rows.ShortLived.Clear();
        expandedBytes = 0;
        var rowsBefore = RowsRead;
        for (var i = 0; i < results.Length; i++)
        {
            var command = entries[i].Kind == EntryKind.Command ? KeyValueCommandCodec.Decode(entries[i].Payload) : null;
            if (command is SplitCommand && i > 0)
            {
                // Otherwise the round of a mark would depend on which entries are applied together.
                await StoreAsync(entries[i - 1].Index);
                rows.FreedBytes = 0;
                rows.ShortLived.Clear();
            }

            results[i] = command is null ? new(new Applied(new(entries[i].Index.Value))) : await ApplyAsync(entries[i].Id, command);
            if (trackers.Count > 0)
            {
                await ApplyTrackersAsync(entries[i].Index, command);
            }

            TellChanges(new(entries[i].Index.Value));
            SizeChangeAtMark = entries[i].Index == MarkedIndex ? SizeChange : SizeChangeAtMark;
            if (unchecked(RowsRead - rowsBefore) >= maxRows || expandedBytes >= maxExpandedBytes)
            {
                Array.Resize(ref results, i + 1);
            }
        }

        await StoreAsync(entries[results.Length - 1].Index);
        return results;
    }

    private async ValueTask StoreAsync(LogIndex applied)
    {
        rows.Changes.Clear();
        foreach (var (key, value) in changed)
        {
            rows.Changes.Add((key, value));
        }

        if (Split.IsMarking)
        {
            AddMarks();
        }

        window = null;
        await state.ApplyAsync(rows, applied);
        Expiring.Forget(rows);
        rows.Changes.Clear();
        changed.Clear();
    }

    private async ValueTask<ApplyResult> ApplyAsync(EntryId entry, KeyValueCommand command)
    {
        var index = entry.Index;
        SetClock(entry, command);
        switch (command)
        {
            case OpenSessionCommand:
                var opened = new SessionId(index.Value);
                Remember(opened, new(default, index, SessionOutcome.None, default));
                return new(new Applied(new(index.Value)), opened);

            case SplitCommand step:
                await ApplySplitAsync(entry, step);
                return new(new Applied(new(index.Value)));

            case ExpireLeasesCommand or ExpireKeysCommand when !Split.IsServing:
                return new(new Applied(new(index.Value)));

            case ExpireLeasesCommand expire:
                foreach (var (lease, renewedAt) in expire.Leases)
                {
                    await ExpireAsync(lease, renewedAt);
                }

                return new(new Applied(new(index.Value)));

            case ExpireKeysCommand:
                await ExpireKeysAsync();
                return new(new Applied(new(index.Value)));

            case ForgetDecisionsCommand forget:
                Forget(forget);
                return new(new Applied(new(index.Value)));

            case WriteCommand write:
                if (!sessions.TryGet(write.Session, out var record))
                {
                    return new(ExpiredSession);
                }

                if (write.Sequence.Value < record.LastSequence.Value)
                {
                    return new(ResultOfOvertakenWrite(record));
                }

                if (write.Sequence.Value > record.LastSequence.Value && RefusalBySplit(index, write.Operation) is { } refusal)
                {
                    return new(refusal);
                }

                if (write.Sequence.Value > record.LastSequence.Value && (Open.HasIntents || write.Operation is DecideOperation)
                    && await FindHoldersAsync(entry, write.Operation) is { } holders)
                {
                    return new(Held, Holders: holders);
                }

                if (write.Sequence.Value > record.LastSequence.Value)
                {
                    var (outcome, answer, answerBytes) = await ApplyAsync(index, write.Operation);
                    record = new(write.Sequence, index, outcome, new(index.Value));
                    Remember(write.Session, record, answerBytes);
                    NoteEntries(write.Session, answer);
                    return new(ResultOf(write.Session, record, answer));
                }

                return new(ResultOf(write.Session, record, await AnswerOfAsync(write.Session)));

            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }

    private SessionOutcome Meet(SessionOutcome outcome, string limit)
    {
        limitMet = limit;
        return outcome;
    }

    private WriteResult ResultOf(SessionId session, SessionRecord record, WriteAnswer? answer) => OutcomeOf(record, answer) switch
    {
        Rejected rejected when record.Outcome != SessionOutcome.None =>
            rejected with { Revision = record.OutcomeRevision, Detail = limitsMet.GetValueOrDefault(session, rejected.Detail) },
        var result => result,
    };

    private static WriteResult OutcomeOf(SessionRecord record, WriteAnswer? answer) => record.Outcome switch
    {
        SessionOutcome.Applied => answer?.ToApplied(record.OutcomeRevision) ?? new Applied(record.OutcomeRevision),
        SessionOutcome.PreconditionFailed => new Rejected(RejectionReason.PreconditionFailed, "the key does not have the expected value"),
        SessionOutcome.WrongShard => new Rejected(RejectionReason.WrongShard, "the key is not in this shard's range"),
        SessionOutcome.NotAnInteger => new Rejected(RejectionReason.NotAnInteger, "the value is not a 64-bit integer in decimal text"),
        SessionOutcome.OutOfRange => new Rejected(RejectionReason.OutOfRange, LimitTexts.AnySize),
        SessionOutcome.FencingTokenStale => new Rejected(
            RejectionReason.FencingTokenStale, "the guard's token is stale: the shard has seen a greater one"),
        SessionOutcome.LimitReached => new Rejected(RejectionReason.LimitReached, LimitTexts.AnyCount),
        SessionOutcome.LeaseNotFound => new Rejected(RejectionReason.LeaseNotFound, "the lease does not exist, or has expired"),
        SessionOutcome.TooManyTransactions =>
            new Rejected(RejectionReason.LimitReached, "a shard has too many open transactions") { RetryAfter = TransactionsEndAfter },
        SessionOutcome.TrackedKey => new Rejected(RejectionReason.InvalidArgument, LimitTexts.TrackedKey),

        // Writes are numbered from 1. If a faulty client sends number 0, the entry is in the log all the same. So every replica must give
        // it a result, and must not fail.
        SessionOutcome.None => new Rejected(RejectionReason.InvalidArgument, "the writes of a session are numbered from 1"),
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private ValueTask<ReadOnlyMemory<byte>?> CurrentAsync(ReadOnlyMemory<byte> row)
    {
        RowsRead = unchecked(RowsRead + 1);
        return batch.TryGetValue(row, out var value) || changed.TryGetValue(row, out value) ? new(value)
            : window is null ? state.GetAsync(row)
            : window.GetAsync(row);
    }

    // The results for retries are not kept in memory: retries are rare, and results may be large.
    private async ValueTask<WriteAnswer?> AnswerOfAsync(SessionId session) =>
        await CurrentAsync(StateRows.SessionKey(session)) is { } row ? StateRows.DecodeAnswer(row) : null;

    private void Remember(SessionId session, SessionRecord record, ReadOnlyMemory<byte> answer = default)
    {
        changed[StateRows.SessionKey(session)] = StateRows.Encode(record, answer.Span);
        limitsMet.Remove(session);
        if (limitMet is not null)
        {
            (limitsMet[session], limitMet) = (limitMet, null);
        }

        if (sessions.Set(session, record) is { } forgotten)
        {
            limitsMet.Remove(forgotten);
            sessionsWithEntries.Remove(forgotten);
            changed[StateRows.SessionKey(forgotten)] = null;
        }
    }
}
