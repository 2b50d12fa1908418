using MultiDc.Backup;
using MultiDc.Host.Stores;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Salvage;

/// <summary>
/// Collects the <see cref="SalvagedTransactions"/> of one replica. Only the assembly knows which intents are committed. So this writes down
/// what each of them would change.
/// </summary>
internal sealed class TransactionSalvage(EntryId logStart)
{
    // Of each kind. Copies that are further apart than this lack so much that single transactions do not matter.
    private const int MostRemembered = 10_000;

    private readonly Queue<SalvagedCommit> decided = new();
    private readonly Queue<AttemptId> forgotten = new();
    private readonly Queue<AttemptId> finished = new();

    /// <summary>Call this with each entry of the log, in order. It ignores one that cannot be read: the state has what that did.</summary>
    public void Note(LogEntry entry)
    {
        switch (entry.Kind == EntryKind.Command ? StoreExport.Read(() => StoredContent.OfCommand(entry.Payload)) : null)
        {
            case StoredWrite { Operation: DecideOperation { Vote: SessionOutcome.Applied } decide }:
                var prepares = decide.Carried.TakeLast(decide.Participants.Length).Select(static result => (ulong)(result.Number ?? 0));
                Remember(decided, new(decide.Attempt, decide.Participants.Zip(prepares).ToDictionary()));
                break;
            case StoredWrite { Operation: FinishOperation { IsCommit: true } finish }:
                Remember(finished, finish.Attempt);
                break;
            case StoredForgetting forgetting:
                foreach (var attempt in forgetting.Attempts)
                {
                    Remember(forgotten, attempt);
                }

                break;
        }
    }

    /// <summary>Commits all intents in the state, so call it after the keys are in the file. Null if the shard never took part.</summary>
    /// <exception cref="FormatException">A row cannot be read.</exception>
    public async Task<SalvagedTransactions?> CompleteAsync(ReplayedReplica replayed, KeyRange? range, SalvageWriter file)
    {
        if (await replayed.State.GetAsync(StateRows.TransactionMarkKey).ConfigureAwait(false) is null)
        {
            return null;
        }

        var machine = new KeyValueStateMachine(replayed.State, range ?? throw new FormatException("the store lacks their range"));
        await machine.LoadAsync().ConfigureAwait(false);
        var (open, decisions) = machine.Open.List();
        var session = (await ApplyAsync(OpenSessionCommand.Instance).ConfigureAwait(false)).Session!.Value;
        var (intents, sequence) = (new List<SalvagedIntent>(), 0UL);

        // No intent writes a key that another one uses. So each has the same result, whichever others are committed.
        foreach (var intent in open)
        {
            await ApplyAsync(new WriteCommand(session, new(++sequence), new FinishOperation(intent.Attempt, IsCommit: true)))
                .ConfigureAwait(false);
            BackupEntry[] changes = [.. machine.Changes.Where(static change => !change.Key.IsEmpty)
                .OrderBy(static change => change.Key, OverlaidState.KeyOrder)
                .Select(change => new BackupEntry(change.Key, change.Value, replayed.Last.Index.Value, change.Lease.Value))];
            if (changes.Length > 0)
            {
                intents.Add(new(
                    intent.Attempt, [.. changes.Select(static change => change.Key.ToArray())],
                    file.Add(changes.Where(static change => change.Value is not null))));
            }
        }

        // The entry of a decision does not tell whether the decider's own conditions held. Its row does, or the entry that deletes that.
        var prepares = decided.DistinctBy(static one => one.Attempt).ToDictionary(static one => one.Attempt);
        SalvagedCommit[] commits = [.. forgotten.Union(decisions.Select(static decision => decision.Attempt))
            .Select(attempt => prepares.GetValueOrDefault(attempt) ?? new(attempt, new Dictionary<int, ulong>()))];
        return new(intents, commits, [.. finished.Distinct()], FindKnownAfter());

        async Task<ApplyResult> ApplyAsync(KeyValueCommand command) => (await machine.ApplyAsync(
            [new(new(replayed.Last.Term, new(replayed.State.Applied.Value + 1)), EntryKind.Command, KeyValueCommandCodec.Encode(command))])
            .ConfigureAwait(false))[0];
    }

    // The log has all of a term that began in it. Attempts overtake each other, so of the term before, only its later half is trusted.
    private AttemptId FindKnownAfter()
    {
        var ofLaterTerms = new AttemptId(0, logStart.Term.Value, ulong.MaxValue);
        var middle = decided.Select(static one => (AttemptId?)one.Attempt).OrderBy(static one => (one!.Value.Term, one.Value.Number))
            .ElementAtOrDefault(decided.Count / 2);
        return middle is { } known && (known.Term <= ofLaterTerms.Term || forgotten.Count == MostRemembered) ? known : ofLaterTerms;
    }

    private static void Remember<T>(Queue<T> last, T item)
    {
        last.Enqueue(item);
        if (last.Count > MostRemembered)
        {
            last.Dequeue();
        }
    }
}
