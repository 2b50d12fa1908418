using System.Collections.Concurrent;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// Commits a batch over several shards, as the leader of its decider. It prepares in all other shards, and then logs its own part. That
/// entry is the commit. Nobody waits while holding keys, so there is no deadlock: an attempt that meets an intent is given up.
/// </summary>
internal sealed class Coordinator(TransactionSetup setup, Resolver resolver, KeyReservations reservations)
{
    private const int MaxDoublings = 6;
    private const string KeysHeld = "other transactions held its keys";
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(1);
    private static readonly Rejected NotLeading = new(RejectionReason.NotLeader, "this replica does not lead");

    private readonly ConcurrentDictionary<AttemptId, byte> preparing = new(concurrencyLevel: 1, capacity: 0);
    private ulong lastNumber;

    /// <summary>
    /// True if the attempt's entry may still be handed to the pump. Otherwise it precedes all that is handed in from now on.
    /// </summary>
    public bool IsPreparing(AttemptId attempt) => preparing.ContainsKey(attempt);

    /// <summary>Makes attempts until one decides, or the time is up.</summary>
    public async Task<WriteResult> CommitAsync(WriteCommand command, TransactionPlan plan, TimeLimit limit, WriteTrace? trace)
    {
        var (pump, obstacle) = (setup.Pump, KeysHeld);
        var begunAtTicks = setup.Time.GetUtcNow().UtcTicks;
        for (var attempts = 0; limit.LeftToWait > TimeSpan.Zero; attempts++)
        {
            // Read role and term together. With another leader's term, our attempt could get the name of one of its attempts.
            if (pump.IsClosed || pump.Status is not { Role: RaftRole.Leader, Term: var term })
            {
                return NotLeading;
            }

            if (pump.Pause.Left is { Ticks: > 0 } paused)
            {
                obstacle = "a backup has paused writes";
                await limit.WaitAsync(pump.Pause.Ended, paused < limit.LeftToWait ? paused : limit.LeftToWait);
                continue;
            }

            // Reservations end with the request. So those who have given way are older than its repetition.
            var reservesFor = attempts > 0 && plan.IsWide ? limit.LeftToWait : TimeSpan.Zero;
            var holders = pump.Open.FindHolders(KeyUse.Of(plan.Own));
            if (reservesFor > TimeSpan.Zero)
            {
                reservations.Reserve([.. KeyUse.DistinctOf(plan.Own)], begunAtTicks, reservesFor);
            }
            else if (holders.Length > 0)
            {
                reservations.Reserve(pump.Open.FindShared(plan.Own), begunAtTicks, KeyReservations.AgainstReaders);
            }

            if (holders is [var holder, ..])
            {
                await limit.WaitAsync(holder.Ended, limit.LeftToWait);
                continue;
            }

            var prepare = new PrepareOperation(NextAttempt(term), plan.Own) { BegunAtTicks = begunAtTicks, ReservesFor = reservesFor };
            var (result, votes) = await AttemptAsync(prepare, command, plan, limit, trace);
            Count(result);
            if (result is not null)
            {
                reservations.End(begunAtTicks);
                return plan.ResultOf(result);
            }

            obstacle = DescribeObstacle(plan, votes);
            var pause = FirstPause * (1 + (setup.Jitter() * (1 << Math.Min(attempts, MaxDoublings))));
            await Task.Delay(pause < limit.LeftToWait ? pause : limit.LeftToWait, setup.Time);
        }

        return new Rejected(RejectionReason.Overloaded, $"the batch was not committed in time: {obstacle}") { MustWait = true };
    }

    /// <summary>Refuses the batch for good, without asking another shard.</summary>
    public async Task<WriteResult> RefuseAsync(WriteCommand command, TransactionPlan plan, TimeLimit limit)
    {
        var refusal = plan.Refuse(NextAttempt(setup.Pump.Status.Term), SessionOutcome.TooManyTransactions);
        var result = await AwaitAsync(Propose(command, refusal, limit, trace: null), limit);
        return result is Rejected { MustWait: true } ? NotLeading : plan.ResultOf(result);
    }

    // Each participant gets the prepare with its own part. The result is null if nothing was decided.
    private async Task<(WriteResult? Result, WriteResult[] Votes)> AttemptAsync(
        PrepareOperation prepare, WriteCommand command, TransactionPlan plan, TimeLimit limit, WriteTrace? trace)
    {
        var attempt = prepare.Attempt;
        WriteResult[] votes;
        Task<ApplyResult>? deciding;
        preparing[attempt] = 0;
        try
        {
            var patience = limit.LeftToWait;
            votes = await Resolver.AllAsync(
                plan.Participants.Select(shard => setup.Calls.WriteAsync(shard, prepare with { Part = plan.PartOf(shard) }, patience)));
            deciding = plan.Decide(attempt, votes) is { } decide ? Propose(command, decide, limit, trace) : null;
        }
        finally
        {
            preparing.TryRemove(attempt, out _);
        }

        var result = deciding is null ? TransactionPlan.FindRefusal(votes) : await AwaitAsync(deciding, limit);
        if (result is Unknown)
        {
            // The entry may still be committed. The participants will ask.
            return (result, votes);
        }

        // Only the decision tells a commit. A repeated request gets the result of an earlier attempt.
        if (setup.Pump.Open.FindDecision(attempt) is { } decision)
        {
            resolver.Finish(decision);
            return (result, votes);
        }

        // If an abort is lost, the participant asks.
        var aborting = Resolver.AllAsync(plan.Participants.Where((_, at) => TransactionPlan.MayHold(votes[at]))
            .Select(shard => setup.Calls.WriteAsync(shard, new FinishOperation(attempt, IsCommit: false), Resolver.CallTimeout)));
        if (result is not (null or Rejected { MustWait: true }))
        {
            return (result, votes);
        }

        // The next attempt would meet these intents.
        await limit.WaitAsync(aborting, limit.LeftToWait);
        return (null, votes);
    }

    private AttemptId NextAttempt(Term term) => new(setup.Shard, term.Value, Interlocked.Increment(ref lastNumber));

    private Task<ApplyResult> Propose(WriteCommand command, DecideOperation decide, TimeLimit limit, WriteTrace? trace) =>
        setup.Pump.ProposeAsync(KeyValueCommandCodec.Encode(command with { Operation = decide }), limit.Left, trace);

    private static async Task<WriteResult> AwaitAsync(Task<ApplyResult> deciding, TimeLimit limit) =>
        await limit.WaitAsync(deciding, limit.Left) ? (await deciding).Result : new Unknown("the decision was not committed in time");

    private static string DescribeObstacle(TransactionPlan plan, WriteResult[] votes) =>
        plan.Participants.Zip(votes, static (shard, vote) => vote switch
        {
            Unknown unknown => $"shard {shard} did not answer: {unknown.Detail}",
            Rejected { Reason: not RejectionReason.PreconditionFailed } rejected => $"shard {shard} did not prepare: {rejected.Detail}",
            _ => null,
        }).FirstOrDefault(static found => found is not null) ?? KeysHeld;

    private void Count(WriteResult? result)
    {
        var outcome = result switch
        {
            null => "repeated",
            AppliedBatch { Succeeded: true } => "committed",
            Unknown => "unknown",
            _ => "aborted",
        };
        setup.Metrics.TransactionAttempts.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
    }
}
