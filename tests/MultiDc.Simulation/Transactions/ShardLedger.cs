using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Transactions;

/// <summary>
/// Follows one shard's log with a state machine of its own, which applies entries one by one and never restarts. It judges what each entry
/// does against the <see cref="Ledger"/>. Every replica must have its state.
/// </summary>
internal sealed class ShardLedger
{
    private readonly TransactionWorld world;
    private readonly SimulatedStorage storage;
    private readonly KeyValueStateMachine machine;
    private readonly List<ulong> hashes = [0];
    private readonly Dictionary<(SessionId, SessionSequence), ClientWrite> writes = [];
    private readonly Dictionary<AttemptId, ClientWrite> committed = [];
    private readonly Dictionary<LeaseId, TimeSpan> leasesLiveUntil = [];

    public ShardLedger(TransactionWorld world, int number)
    {
        (this.world, Number) = (world, number);
        var store = new SimulatedStore(new(new("ledger", Guid.Empty)));
        storage = (SimulatedStorage)Now(store.OpenAsync(new("ledger"), new(new GroupMembers(TransactionWorld.Places).Configuration)))!;
        machine = new(storage.State, world.Keyspace.RangeOf(number));
    }

    public int Number { get; }

    public OpenTransactions Open => machine.Open;

    public bool HasLeases => leasesLiveUntil.Count > 0;

    public string DescribeOpen() =>
        $"the intents [{string.Join(' ', Open.List().Intents.Select(static intent => intent.Attempt))}] "
        + $"and the decisions [{string.Join(' ', Open.List().Decisions.Select(static decision => decision.Attempt))}]";

    /// <summary>A client sends a write under this session and sequence.</summary>
    public void Expect(WriteCommand command, ClientWrite write) => writes[(command.Session, command.Sequence)] = write;

    /// <summary>A replica has applied entries of its log.</summary>
    public void Applied(ShardReplica replica, LogImage log, StateTable state)
    {
        for (var index = (ulong)hashes.Count; index <= state.Applied; index++)
        {
            Take(log.Entries[(int)(index - log.StartIndex - 1)]);
        }

        Compare(replica, state);
    }

    public void Compare(ShardReplica replica, StateTable state)
    {
        world.Digest.Add(DigestTag.Applied, state.Applied, state.Hash);
        if (hashes[(int)state.Applied] != state.Hash)
        {
            world.Violations.Report(nameof(StateAgreement), $"{replica} has another state after {state.Applied} than its log gives");
        }
    }

    // The ledger's disk takes no time.
    private static T Now<T>(ValueTask<T> work) => work.IsCompleted ? work.Result : throw new InvalidOperationException("the ledger waits");

    private async ValueTask<ApplyResult> ApplyAsync(LogEntry entry)
    {
        await storage.WriteAsync(new() { Entries = [entry] });
        return (await machine.ApplyAsync([entry]))[0];
    }

    private void Take(LogEntry entry)
    {
        var command = entry.Kind == EntryKind.Command ? KeyValueCommandCodec.Decode(entry.Payload) : null;
        var operation = (command as WriteCommand)?.Operation;
        var hadIntent = operation is FinishOperation finish && Open.FindIntent(finish.Attempt) is not null;
        var applied = Now(ApplyAsync(entry));
        hashes.Add(storage.Image.State.Hash);
        world.Conversation.Tell($"SHARD {Number} applies {entry.Id}: {Of(command ?? (object)entry.Kind)} => {applied.Result}");

        // A repeated write gets the revision of its first entry.
        var isDone = ClientWrite.IsSuccess(applied.Result) && ((Applied)applied.Result).Revision.Value == entry.Index.Value;
        var write = command is WriteCommand sent ? writes.GetValueOrDefault((sent.Session, sent.Sequence)) : null;
        if (isDone && operation is DecideOperation decide)
        {
            TakeDecision(decide, write!);
        }
        else if (isDone && hadIntent)
        {
            TakeFinish((FinishOperation)operation!);
        }

        if (isDone && write is not null)
        {
            world.Ledger.Commit(write, Number);
            world.Ledger.Guards.Commit(write, Number, entry.Index);
        }

        TakeChanges(entry.Index.Value, command);
        TakeLeaseChanges(entry.Index, isExpiry: command is ExpireLeasesCommand);
        Count(entry, operation, applied, isDone);
        if (command is ForgetDecisionsCommand)
        {
            world.Faults.Reached(ProtocolStep.ForgetApplied, Number);
        }
    }

    private void TakeDecision(DecideOperation decide, ClientWrite write)
    {
        committed.Add(decide.Attempt, write);
        foreach (var shard in ((BatchOperation)write.Operation).Keys.Select(key => world.Ledger[key].Shard))
        {
            if (shard != Number && world.Ledger.Shards[shard].Open.FindIntent(decide.Attempt) is null)
            {
                world.Violations.Report(Ledger.AllOrNothing, $"{decide.Attempt} is committed, but shard {shard} has no intent of it");
            }
        }
    }

    private void TakeFinish(FinishOperation finish)
    {
        var write = world.Ledger.Shards[finish.Attempt.Decider].committed.GetValueOrDefault(finish.Attempt);
        if (finish.IsCommit != write is not null)
        {
            world.Violations.Report(Ledger.AllOrNothing, $"shard {Number} does the opposite of the decider: {Of(finish)}");
        }

        world.Counts.HitIf(!finish.IsCommit, TransactionEvent.IntentAborted);
        foreach (var key in write?.Written.Keys.Where(key => key.Shard == Number) ?? [])
        {
            key.IsUnfinished = false;
        }
    }

    private void TakeChanges(ulong index, KeyValueCommand? command)
    {
        foreach (var change in machine.Changes.Where(static change => !change.Key.IsEmpty))
        {
            var key = world.Ledger[change.Key];
            key.Entries.Add((index, change.ToEvent().Entry));
            if (key.IsUnfinished)
            {
                world.Violations.Report(Ledger.ConditionsHoldAtCommit, $"{key} has changed between a commit and its finish");
            }

            if (command is ExpireKeysCommand or ExpireLeasesCommand or WriteCommand { Operation: RevokeLeaseOperation })
            {
                key.Values.Add((world.Events.Now, null));
            }

            if (command is ExpireKeysCommand)
            {
                world.Counts.Hit(TransactionEvent.KeyExpired);
                RequireNotBefore(key.LivesUntil, key);
            }
        }

        if (Array.Find(world.Ledger.Keys, key => key.Shard == Number && !key.IsUnfinished && key.Value != ValueOf(key.Entry)) is { } wrong)
        {
            world.Violations.Report(Ledger.AllOrNothing, $"{wrong} is stored as '{ValueOf(wrong.Entry)}', and should be '{wrong.Value}'");
        }
    }

    private void TakeLeaseChanges(LogIndex index, bool isExpiry)
    {
        foreach (var (lease, record) in machine.TakeLeaseChanges().Changes)
        {
            if (isExpiry)
            {
                world.Counts.Hit(record is null ? TransactionEvent.LeaseExpired : TransactionEvent.LeaseOverdue);
                RequireNotBefore(leasesLiveUntil[lease], lease);
            }

            if (record is not { } living)
            {
                leasesLiveUntil.Remove(lease);
            }
            else if (living.RenewedAt == index)
            {
                leasesLiveUntil[lease] = world.Events.Now + world.Plan.AtLeast(living.Ttl);
            }
        }
    }

    private void RequireNotBefore(TimeSpan end, object what)
    {
        if (world.Events.Now < end)
        {
            world.Violations.Report(nameof(LeaseLives), $"{what} of shard {Number} has ended before {end.TotalSeconds:0.000} s");
        }
    }

    private void Count(LogEntry entry, WriteOperation? operation, ApplyResult applied, bool isDone)
    {
        var (counts, faults) = (world.Counts, world.Faults);
        counts.HitIf(applied.Holders is [_, ..], operation is RevokeLeaseOperation
            ? TransactionEvent.RevocationHeld : TransactionEvent.WriteHeldInLog);
        switch (operation)
        {
            case PrepareOperation prepare when isDone:
                faults.Reached(ProtocolStep.PrepareApplied, prepare.Attempt.Decider, Number);
                break;
            case DecideOperation decide when isDone:
                faults.Reached(ProtocolStep.DecideApplied, Number, decide.Participants[0]);
                break;
            case DecideOperation decide:
                counts.HitIf(decide.Attempt.Term != entry.Term.Value, TransactionEvent.DecideInLaterTerm);
                counts.HitIf(ClientWrite.IsSuccess(applied.Result), TransactionEvent.DecideRepeated);
                break;
            case FinishOperation finish when isDone:
                faults.Reached(ProtocolStep.FinishApplied, finish.Attempt.Decider, Number);
                break;
            case AskOperation when isDone:
                var isCommit = applied.Result is AppliedNumber { Number: 1 };
                counts.Hit(isCommit ? TransactionEvent.AskedAndCommitted : TransactionEvent.AskedAndAborted);
                faults.Reached(ProtocolStep.AskApplied, Number);
                break;
        }
    }
}
