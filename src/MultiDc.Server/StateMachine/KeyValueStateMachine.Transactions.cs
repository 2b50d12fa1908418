using MultiDc.Grains;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// This shard's part in batches over several shards. An intent holds its keys: nothing changes them until it ends, and nothing compares or
/// reads those that it writes. So its part has the same result at its finish as at its prepare.
/// </summary>
internal sealed partial class KeyValueStateMachine
{
    /// <summary>The result of a write that has to wait. It has changed nothing, and has not used up its sequence.</summary>
    public static readonly Rejected Held = new(RejectionReason.Overloaded, "a transaction holds one of the keys") { MustWait = true };

    /// <summary>When to try again after other transactions were in the way.</summary>
    public static readonly TimeSpan TransactionsEndAfter = TimeSpan.FromMilliseconds(100);

    private bool isMarked;

    // True if FirstDeadline may leave out keys that are held.
    private bool hasSkippedKeys;

    public OpenTransactions Open { get; } = new();

    /// <summary>No key has changed after this index.</summary>
    public LogIndex LastChange { get; private set; }

    /// <summary>No step of a transaction was applied after this index. Zero if the shard has never had one.</summary>
    public LogIndex LastTransaction { get; private set; }

    private async ValueTask LoadTransactionsAsync(IReplicaStateView view)
    {
        var (intents, decisions) = (new List<Intent>(), new List<Decision>());
        if (isMarked)
        {
            await foreach (var row in view.ScanAsync(StateRows.FirstIntent, StateRows.AfterDecisions))
            {
                if (StateRows.IsIntentRow(row.Key.Span))
                {
                    var (preparedAt, part) = StateRows.DecodeIntent(row.Value);
                    intents.Add(new(StateRows.AttemptOfRow(row.Key), preparedAt, part));
                }
                else
                {
                    decisions.Add(StateRows.DecodeDecision(row));
                }
            }
        }

        Open.Load(intents, decisions);
        LastChange = view.Applied;
        LastTransaction = isMarked ? view.Applied : default;
    }

    /// <summary>The intents for which a write has to wait. Null if it need not wait.</summary>
    private async ValueTask<Intent[]?> FindHoldersAsync(EntryId entry, WriteOperation operation)
    {
        // A leader between the two terms may have said that the attempt is aborted.
        if (operation is DecideOperation decide && decide.Attempt.Term != entry.Term.Value)
        {
            return [];
        }

        var holders = operation switch
        {
            PrepareOperation => [],
            TrackOperation track => FindHolders(track),
            RevokeLeaseOperation revoke => await LeaseAsync(revoke.Lease) is null ? [] : FindHolders(await RowsOfLeaseAsync(revoke.Lease)),
            _ => Open.FindHolders(KeyUse.Of(operation)),
        };
        return holders.Length > 0 ? holders : null;
    }

    private Intent[] FindHolders(IEnumerable<ReadOnlyMemory<byte>> bound) =>
        Open.FindHolders([.. bound.Select(static row => new KeyUse(StateRows.BoundKeyOfRow(row).Key, true))]);

    private bool SkipsHeldKey(ReadOnlyMemory<byte> bound)
    {
        var isHeld = Open.HasIntents && FindHolders([bound]).Length > 0;
        hasSkippedKeys |= isHeld;
        return isHeld;
    }

    private async ValueTask<Verdict> ApplyStepAsync(LogIndex index, TransactionStep step)
    {
        LastTransaction = index;
        if (!isMarked)
        {
            isMarked = true;
            changed[StateRows.TransactionMarkKey] = StateRows.TransactionMark;
        }

        switch (step)
        {
            case PrepareOperation prepare when UsesTrackedKeys(prepare.Part):
            case DecideOperation { Vote: SessionOutcome.Applied } decide when UsesTrackedKeys(decide.Part):
                return SessionOutcome.TrackedKey;
            case PrepareOperation prepare:
                return await PrepareAsync(index, prepare);
            case DecideOperation decide:
                return await DecideAsync(index, decide);
            case FinishOperation finish:
                await FinishAsync(index, finish);
                return SessionOutcome.Applied;
            default:
                var answer = WriteAnswer.OfNumber(Open.FindDecision(step.Attempt) is null ? 0 : 1);
                return new(SessionOutcome.Applied, answer, answer.Encode());
        }
    }

    private async ValueTask<Verdict> PrepareAsync(LogIndex index, PrepareOperation prepare)
    {
        var intent = new Intent(prepare.Attempt, index, prepare.Part);
        if (Open.FindIntent(prepare.Attempt) is not null || Open.FindHolders(intent.Keys).Length > 0 || await IsAnyOverdueAsync(intent))
        {
            return SessionOutcome.PreconditionFailed;
        }

        var verdict = await ApplyBatchAsync(index, prepare.Part, isTrial: true);
        if (verdict.Answer is not { Succeeded: true })
        {
            return verdict;
        }

        if (!Open.TryAdd(intent))
        {
            return Meet(SessionOutcome.TooManyTransactions, Open.HasRoomForIntent ? LimitTexts.HeldKeys : LimitTexts.Intents);
        }

        PutShortLived(StateRows.IntentKey(prepare.Attempt), StateRows.EncodeIntent(index, prepare.Part), isAbsent: true);
        return verdict;
    }

    // Otherwise one intent after the other could keep a key alive for ever.
    private async ValueTask<bool> IsAnyOverdueAsync(Intent intent)
    {
        foreach (var (key, _) in intent.Keys)
        {
            if ((await HeadAsync(StateRows.EntryKey(key.Span)))?.Lease is { IsNone: false } lease && (KeyExpiry.IsDeadline(lease)
                ? KeyExpiry.MillisecondsOf(lease) <= ClockMilliseconds
                : await LeaseAsync(lease) is { IsOverdue: true }))
            {
                return true;
            }
        }

        return false;
    }

    private async ValueTask<Verdict> DecideAsync(LogIndex index, DecideOperation decide)
    {
        if (decide.Vote == SessionOutcome.PreconditionFailed)
        {
            var failed = new WriteAnswer(false, decide.Carried);
            return new(SessionOutcome.Applied, failed, failed.Encode());
        }

        if (decide.Vote == SessionOutcome.Applied && !Open.HasRoomForDecision)
        {
            return Meet(SessionOutcome.TooManyTransactions, LimitTexts.Decisions);
        }

        var verdict = await ApplyBatchAsync(index, decide.Part, isTrial: decide.Vote != SessionOutcome.Applied, decide.Carried);
        if (decide.Vote != SessionOutcome.Applied)
        {
            return verdict.Answer is { Succeeded: false } ? verdict : decide.Vote;
        }

        if (verdict.Answer is { Succeeded: true })
        {
            var decision = new Decision(decide.Attempt, decide.Participants);
            PutShortLived(StateRows.DecisionKey(decide.Attempt), StateRows.Encode(decision), Open.FindDecision(decide.Attempt) is null);
            Open.Add(decision);
            committedPart = decide.Attempt.ToPart(decide.Participants.Length, index);
        }

        return verdict;
    }

    private async ValueTask FinishAsync(LogIndex index, FinishOperation finish)
    {
        if (Open.FindIntent(finish.Attempt) is not { } intent)
        {
            return;
        }

        var row = StateRows.IntentKey(finish.Attempt);
        if (finish.IsCommit)
        {
            // A time to live counts from the last reading of the clock, which is not older than the prepare.
            var part = StateRows.DecodeIntent((await CurrentAsync(row))!.Value).Part;
            commandHasClock = true;
            var verdict = await ApplyBatchAsync(index, part);
            Invariant.Require(verdict.Answer is { Succeeded: true }, "the part of an intent has the result of its prepare");
            committedPart = finish.Attempt.ToPart(0, intent.PreparedAt);
        }

        changed[row] = null;
        Open.Remove(intent);
        if (hasSkippedKeys)
        {
            (hasSkippedKeys, FirstDeadline) = (false, 0);
        }
    }

    private void PutShortLived(ReadOnlyMemory<byte> row, ReadOnlyMemory<byte> value, bool isAbsent)
    {
        // If this batch has deleted the row, the store may still have it.
        if (isAbsent && !changed.ContainsKey(row))
        {
            rows.ShortLived.Add(row);
        }

        changed[row] = value;
    }

    private void Forget(ForgetDecisionsCommand forget)
    {
        foreach (var attempt in forget.Attempts)
        {
            changed[StateRows.DecisionKey(attempt)] = null;
            Open.RemoveDecision(attempt);
        }
    }
}
