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
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan NarrowReservesAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PriorityLasts = KeyReservations.Longest;
    private static readonly Rejected NotLeading = new(RejectionReason.NotLeader, "this replica does not lead");

    private readonly ConcurrentDictionary<AttemptId, byte> preparing = new(concurrencyLevel: 1, capacity: 0);
    private readonly ConcurrentDictionary<SessionId, BatchProgress> postponed = new(concurrencyLevel: 1, capacity: 0);
    private readonly BatchQueue queue = new();
    private ulong lastNumber;
    private long lastArrival;

    /// <summary>
    /// True if the attempt's entry may still be handed to the pump. Otherwise it precedes all that is handed in from now on.
    /// </summary>
    public bool IsPreparing(AttemptId attempt) => preparing.ContainsKey(attempt);

    /// <summary>Waits for the batch's turn. Then makes attempts until one decides, or the time is up.</summary>
    public async Task<WriteResult> CommitAsync(WriteCommand command, TransactionPlan plan, TimeLimit limit, WriteTrace? trace)
    {
        var progress = postponed.TryRemove(command.Session, out var earlier) && earlier.Sequence == command.Sequence
            ? earlier
            : new(command.Sequence, Interlocked.Increment(ref lastArrival));
        var turn = queue.Join(progress.Number, plan.BlindWrites);
        try
        {
            if (!turn.Task.IsCompleted)
            {
                setup.OnWait?.Invoke(WaitingRequest.Batch);
                progress.NoteHeldKeys();
            }

            // Only half of the time. Otherwise a long queue would give each turn to a batch that has no time left to use it.
            if (await limit.WaitAsync(turn.Task, limit.Left / 2)
                && await RepeatAsync(command, plan, progress, turn, limit, trace) is { } result)
            {
                return result;
            }
        }
        finally
        {
            _ = LeaveAfterAsync(progress.Finished, turn);
        }

        // Not every client comes back.
        if (postponed.Count >= KeyValueStateMachine.MaxSessions)
        {
            postponed.Clear();
        }

        postponed[command.Session] = progress;
        return progress.Refuse();
    }

    /// <summary>Refuses the batch for good, without asking another shard.</summary>
    public async Task<WriteResult> RefuseAsync(WriteCommand command, TransactionPlan plan, TimeLimit limit, string detail)
    {
        var refusal = plan.Refuse(NextAttempt(setup.Pump.Status.Term), SessionOutcome.TooManyTransactions);
        return await AwaitAsync(Propose(command, refusal, limit, trace: null), limit) switch
        {
            Rejected { MustWait: true } => NotLeading,
            Rejected { Reason: RejectionReason.LimitReached, RetryAfter: not null } full => full with { Detail = detail },
            var result => plan.ResultOf(result),
        };
    }

    // The next batch would meet the intents.
    private async Task LeaveAfterAsync(Task finished, BatchQueue.Turn turn)
    {
        await finished;
        queue.Leave(turn);
    }

    // Null if the time is up.
    private async Task<WriteResult?> RepeatAsync(
        WriteCommand command, TransactionPlan plan, BatchProgress progress, BatchQueue.Turn turn, TimeLimit limit, WriteTrace? trace)
    {
        var (pump, time) = (setup.Pump, setup.Time);
        var (startedAt, begunAtTicks, priority) = (time.GetTimestamp(), time.GetUtcNow().UtcTicks, new TimeLimit(time, PriorityLasts));
        for (var attempts = 0; limit.LeftToWait > TimeSpan.Zero; attempts++)
        {
            // Read role and term together. With another leader's term, our attempt could get the name of one of its attempts.
            if (pump.IsClosed || pump.Status is not { Role: RaftRole.Leader, Term: var term })
            {
                return NotLeading;
            }

            if (setup.RefusalByRestore(command) is { } closed)
            {
                return closed;
            }

            if (pump.Split.Pause is { } splitting)
            {
                progress.NotePause();
                await limit.WaitAsync(splitting, limit.LeftToWait);
                continue;
            }

            // Only its log knows whether this is the repetition of a batch that was committed. It applies no new one.
            if (pump.Split.State.Phase == ShardPhase.Retired)
            {
                return await RefuseAsync(command, plan, limit, "the keyspace was split");
            }

            if (pump.Pause.Left is { Ticks: > 0 } paused)
            {
                progress.NotePause();
                await limit.WaitAsync(pump.Pause.Ended, paused < limit.LeftToWait ? paused : limit.LeftToWait);
                continue;
            }

            // A batch that is stuck at one key must not keep others from the rest. So from time to time it becomes the youngest.
            if (priority.Left == TimeSpan.Zero)
            {
                (begunAtTicks, priority) = (time.GetUtcNow().UtcTicks, new(time, PriorityLasts));
                queue.Leave(turn);
            }

            var mayWait = priority.Left < limit.LeftToWait ? priority.Left : limit.LeftToWait;
            var mayStarve = attempts > 0 && (plan.IsWide || time.GetElapsedTime(startedAt) >= NarrowReservesAfter);
            var reservesFor = mayStarve && plan.MayReserve ? mayWait : TimeSpan.Zero;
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
                progress.NoteHeldKeys();
                await limit.WaitAsync(holder.Ended, mayWait);
                continue;
            }

            var (result, votes) = await AttemptAsync((begunAtTicks, reservesFor), NextAttempt(term), command, plan, progress, limit, trace);
            Count(result);
            if (result is not null)
            {
                reservations.End(begunAtTicks);
                return plan.ResultOf(result, votes);
            }

            var pause = FirstPause * (1 + (setup.Jitter() * (1 << Math.Min(attempts, MaxDoublings))));
            await Task.Delay(pause < limit.LeftToWait ? pause : limit.LeftToWait, setup.Time);
        }

        return null;
    }

    // The result is null if nothing was decided.
    private async Task<(WriteResult? Result, WriteResult[] Votes)> AttemptAsync(
        (long BegunAtTicks, TimeSpan Length) reservation, AttemptId attempt, WriteCommand command, TransactionPlan plan,
        BatchProgress progress, TimeLimit limit, WriteTrace? trace)
    {
        WriteResult[] votes;
        Task<ApplyResult>? deciding;
        preparing[attempt] = 0;
        try
        {
            var patience = limit.LeftToWait;
            votes = await Resolver.AllAsync(plan.Participants.Select(shard => setup.Calls.WriteAsync(
                shard, plan.PrepareOf(attempt, shard) with { BegunAtTicks = reservation.BegunAtTicks, ReservesFor = reservation.Length },
                patience)));
            if (!Array.TrueForAll(votes, static vote => vote is Applied))
            {
                progress.NoteVotes(plan.Participants.Zip(votes), patience);
            }

            // No intent makes a restore wait for the decider's own keys.
            var isOpen = setup.RefusalByRestore(command) is null;
            deciding = isOpen && plan.Decide(attempt, votes) is { } decide ? Propose(command, decide, limit, trace) : null;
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
            progress.Finished = resolver.FinishOnceAsync(decision);
            return (result, votes);
        }

        // If an abort is lost, the participant asks.
        var aborting = Resolver.AllAsync(plan.Participants.Where((_, at) => TransactionPlan.MayHold(votes[at]))
            .Select(shard => setup.Calls.WriteAsync(shard, new FinishOperation(attempt, IsCommit: false), Resolver.CallTimeout)));
        if (result is not (null or Rejected { MustWait: true }))
        {
            return (result, votes);
        }

        if (result is not null)
        {
            progress.NoteHeldKeys();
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
