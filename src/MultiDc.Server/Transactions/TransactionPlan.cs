using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>Splits a batch by shards, judges the votes, and puts the results together again. Pure.</summary>
internal sealed class TransactionPlan
{
    // Reservations would only slow down narrower batches, which soon find their few keys free.
    private const int MinStepsOfWide = 8;

    private readonly KeyspaceDescriptor keyspace;
    private readonly BatchOperation batch;

    /// <param name="keyspace">The keyspace.</param>
    /// <param name="batch">A batch within <see cref="TransactionLimits"/>. Its key names the decider.</param>
    public TransactionPlan(KeyspaceDescriptor keyspace, BatchOperation batch)
    {
        (this.keyspace, this.batch) = (keyspace, batch);
        Decider = ShardOf(batch.Key);
        Participants = [];
        for (var at = 0; at < batch.KeyCount; at++)
        {
            if (ShardOf(batch.KeyAt(at)) is var shard && shard != Decider && Participants.BinarySearch(shard) is < 0 and var place)
            {
                Participants = Participants.Insert(~place, shard);
            }
        }

        Own = PartOf(Decider) with { Key = batch.Key };
    }

    public int Decider { get; }

    /// <summary>The other shards, in ascending order.</summary>
    public ImmutableArray<int> Participants { get; }

    /// <summary>The decider's part.</summary>
    public BatchOperation Own { get; }

    /// <summary>With conditions, a reservation would gain nothing: those who hold the keys change them.</summary>
    public bool MayReserve => batch.If.IsEmpty;

    /// <summary>True if the batch may never find all its keys free at once, unless it reserves them.</summary>
    public bool IsWide => batch.Then.Length >= MinStepsOfWide;

    /// <summary>The participants' keys that it writes without a condition on them. Waiting for these cannot spoil the batch.</summary>
    public ReadOnlyMemory<byte>[] BlindWrites => Array.ConvertAll(Array.FindAll(KeyUse.Of(batch), IsBlindWrite), static use => use.Key);

    /// <summary>True if a participant has said yes, or may still do so.</summary>
    public static bool MayHold(WriteResult vote) => vote is Unknown or AppliedBatch { Succeeded: true };

    /// <summary>A participant's refusal that is not of its state. Another attempt would get it too. Null if there is none.</summary>
    public static Rejected? FindRefusal(WriteResult[] votes) => votes.OfType<Rejected>().FirstOrDefault(static vote =>
        vote is { Reason: RejectionReason.QuotaExceeded or RejectionReason.UnknownKeyspace }
            or { Reason: RejectionReason.InvalidArgument, Revision: null });

    public BatchOperation PartOf(int shard)
    {
        var compares = batch.If.RemoveAll(compare => ShardOf(compare.Key) != shard);
        var steps = batch.Then.RemoveAll(step => ShardOf(step.Key) != shard);
        return new(compares.FirstOrDefault()?.Key ?? steps.FirstOrDefault()?.Key ?? default, compares, steps, []);
    }

    /// <summary>What a participant gets. Each shard knows other tokens, so each checks the guard.</summary>
    public PrepareOperation PrepareOf(AttemptId attempt, int shard) => new(attempt, HoldingLock(shard)) { Guard = batch.Guard };

    /// <summary>
    /// What the decider logs after these votes. Null if they decide nothing: a participant was busy, or has not answered.
    /// </summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="votes">The results of the prepares, in the order of <see cref="Participants"/>.</param>
    public DecideOperation? Decide(AttemptId attempt, WriteResult[] votes)
    {
        var areAllApplied = Array.TrueForAll(votes, static vote => vote is AppliedBatch);
        var refusals = areAllApplied ? [] : votes.Select(RefusalOf).OfType<SessionOutcome>().ToArray();

        // As in one shard, the guard comes before the conditions.
        if (Array.Find(refusals, static one => one is SessionOutcome.FencingTokenStale or SessionOutcome.LimitReached)
            is var ofGuard and not SessionOutcome.None)
        {
            return Refuse(attempt, ofGuard);
        }

        if (votes.Any(static vote => vote is AppliedBatch { Succeeded: false }))
        {
            return Refuse(attempt, SessionOutcome.PreconditionFailed) with { Carried = RevisionsOf(votes) };
        }

        if (refusals.Contains(SessionOutcome.TooManyTransactions))
        {
            return Refuse(attempt, SessionOutcome.TooManyTransactions);
        }

        if (!areAllApplied && refusals.Length + votes.OfType<AppliedBatch>().Count() < votes.Length)
        {
            return null;
        }

        // A step that cannot run counts only if all conditions hold, also the decider's.
        var carried = ResultsOf(votes);
        return refusals.Length > 0 || AreTooLarge(carried)
            ? Refuse(attempt, refusals.FirstOrDefault(SessionOutcome.OutOfRange))
                with { Part = Own with { Then = [] }, Carried = RevisionsOf(votes) }
            : new(attempt, Own, Participants, SessionOutcome.Applied, carried) { Guard = batch.Guard };
    }

    /// <summary>
    /// The entry that ends the batch without a change. A refusal must be logged, because an earlier copy of the request may have been
    /// committed, or may still be.
    /// </summary>
    public DecideOperation Refuse(AttemptId attempt, SessionOutcome vote) =>
        new(attempt, new(batch.Key, [], [], []), [], vote, []) { Guard = batch.Guard };

    /// <summary>The caller's result, from that of the decider's entry and the votes before it.</summary>
    public WriteResult ResultOf(WriteResult decided, params WriteResult[] votes)
    {
        // The entry has only the kind of a refusal. The participant has named the limit.
        if (decided is Rejected rejected && RefusalOf(rejected) is { } kind)
        {
            return Array.Find(votes, vote => RefusalOf(vote) == kind) is Rejected cause ? rejected with { Detail = cause.Detail }
                : rejected.Detail == LimitTexts.AnySize && AreTooLarge(ResultsOf(votes)) ? rejected with { Detail = LimitTexts.Results }
                : rejected;
        }

        // Results are missing only if a client has used a sequence for two batches.
        var results = new StepResult[decided is AppliedBatch { Succeeded: true } ? batch.Then.Length : 0];
        if (decided is not AppliedBatch applied || applied.Results.Length < results.Length + Participants.Length)
        {
            return decided;
        }

        // The stored results are sorted by shard, with the decider first. The revisions are last.
        var (revisions, next) = (new Dictionary<int, Revision>(Participants.Length), 0);
        for (var place = -1; place < Participants.Length; place++)
        {
            var shard = place < 0 ? Decider : Participants[place];
            if (place >= 0)
            {
                revisions[shard] = new((ulong)(applied.Results[^(Participants.Length - place)].Number ?? 0));
            }

            for (var at = 0; at < results.Length; at++)
            {
                if (ShardOf(batch.Then[at].Key) == shard && applied.Results[next++] is var result)
                {
                    results[at] = place >= 0 && result.Entry is { } entry ? new(WithoutRevision(entry, revisions[shard])) : result;
                }
            }
        }

        return applied with { Results = [.. results], OtherShards = revisions };
    }

    // What a participant writes gets the revision of its finish, which nobody knows yet.
    private static KeyValueEntry WithoutRevision(KeyValueEntry entry, Revision prepared) => entry with
    {
        CreateRevision = entry.CreateRevision == prepared ? default : entry.CreateRevision,
        ModifyRevision = entry.ModifyRevision == prepared ? default : entry.ModifyRevision,
    };

    private static ImmutableArray<StepResult> RevisionsOf(WriteResult[] votes) =>
        [.. Array.ConvertAll(votes, static vote => new StepResult(Number: (long)((vote as Applied)?.Revision.Value ?? 0)))];

    private static ImmutableArray<StepResult> ResultsOf(WriteResult[] votes) =>
        votes.Aggregate(ImmutableArray<StepResult>.Empty, static (all, vote) => all.AddRange((vote as AppliedBatch)?.Results ?? []))
            .AddRange(RevisionsOf(votes));

    private static bool AreTooLarge(ImmutableArray<StepResult> results) =>
        new WriteAnswer(true, results).Encode().Length > BatchOperation.MaxResultBytes;

    // The check of a prepare comes before the commit. A condition that is always true holds the lock's key, so nobody acquires in between.
    private BatchOperation HoldingLock(int shard)
    {
        var part = PartOf(shard);
        return batch.Guard is { } guard && LockKeys.Of(guard) is var lockKey && ShardOf(lockKey) == shard
            ? part with { If = part.If.Add(Compare.Version(lockKey, CompareRelation.Less, ulong.MaxValue)) }
            : part;
    }

    private SessionOutcome? RefusalOf(WriteResult vote) => (vote as Rejected)?.Reason switch
    {
        RejectionReason.NotAnInteger => SessionOutcome.NotAnInteger,
        RejectionReason.OutOfRange => SessionOutcome.OutOfRange,
        RejectionReason.FencingTokenStale => SessionOutcome.FencingTokenStale,

        // Only the limit of guards does not pass by itself.
        RejectionReason.LimitReached when batch.Guard is not null && vote is Rejected { RetryAfter: null } => SessionOutcome.LimitReached,
        RejectionReason.LimitReached => SessionOutcome.TooManyTransactions,
        RejectionReason.LeaseNotFound => SessionOutcome.LeaseNotFound,

        // Only the state machine's rejections have a revision.
        RejectionReason.InvalidArgument when vote is Rejected { Revision: not null } => SessionOutcome.TrackedKey,
        _ => null,
    };

    private bool IsBlindWrite(KeyUse use) =>
        use.IsWrite && ShardOf(use.Key) != Decider && !batch.If.Any(compare => compare.Key.Span.SequenceEqual(use.Key.Span));

    private int ShardOf(ReadOnlyMemory<byte> key) => keyspace.ShardOf(key.Span).Number;
}
