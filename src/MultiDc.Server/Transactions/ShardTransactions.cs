using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// The writes of a replica beside transactions. <see cref="Route"/> decides, and <see cref="WriteAsync"/> acts. Only a call with one
/// request waits or coordinates: in a shared call it would delay the others. Plain classes: they run on the caller's scheduler, so the
/// simulator runs them unchanged.
/// </summary>
internal sealed class ShardTransactions
{
    private static readonly Rejected Busy = new(RejectionReason.PreconditionFailed, "another transaction or request has its turn");

    private readonly TransactionSetup setup;
    private readonly ReplicaPump pump;
    private readonly TransactionWaits waiting;
    private readonly KeyReservations reservations;
    private readonly Coordinator coordinator;

    public ShardTransactions(TransactionSetup setup)
    {
        (this.setup, pump) = (setup, setup.Pump);
        var resolver = new Resolver(setup);
        waiting = new(setup);
        reservations = new(setup.Time);
        coordinator = new(setup, resolver, reservations);
        Reads = new(setup, waiting);
        pump.WhileTransactionsAreOpen(resolver.Keep);
    }

    public HeldReads Reads { get; }

    /// <summary>
    /// Holds a request while a split pauses the shard, which is quicker than repeating it. Returns the time that is left.
    /// </summary>
    public async ValueTask<TimeSpan> WaitForSplitAsync(Task pause, TimeSpan timeout)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        using var place = waiting.TryEnter(0);
        await limit.WaitAsync(pause, place is null ? TimeSpan.Zero : timeout / 2);
        return limit.Left;
    }

    public static Unknown NotCommittedWithin(TimeSpan timeout) => new($"not committed within {timeout.TotalMilliseconds:0} ms");

    /// <summary>The answer to a write in a shared call. Null: propose it. <see cref="Rejected.MustWait"/> brings it back alone.</summary>
    public static Rejected? RefusalInSharedCall(WriteRoute route) => route switch
    {
        WriteRoute.Propose => null,
        WriteRoute.Refuse => Busy,
        _ => KeyValueStateMachine.Held,
    };

    /// <summary>Decides on a well-formed write. Ask once for each: steps of transactions make and end their reservations here.</summary>
    public WriteRoute Route(WriteOperation operation) => operation switch
    {
        // A question is logged behind the attempt's own entry, if there ever is one. So its answer is final.
        AskOperation ask => coordinator.IsPreparing(ask.Attempt) ? WriteRoute.Refuse : WriteRoute.Propose,
        BatchOperation { SpansShards: true } => WriteRoute.Coordinate,
        FinishOperation finish => EndReservations(finish),

        // The rest only saves log entries, or is fair to those who wait. The state machine decides.
        _ when !(pump.Open.HasIntents || pump.Pause.IsOn || operation is PrepareOperation) || pump.Status.Role != RaftRole.Leader =>
            WriteRoute.Propose,
        PrepareOperation prepare => HasItsTurn(prepare) ? WriteRoute.Propose : WriteRoute.Refuse,
        _ => IsPaused(operation) || pump.Open.FindHolders(KeyUse.Of(operation)).Length > 0 ? WriteRoute.Wait : WriteRoute.Propose,
    };

    public async Task<OpenSessionReply> OpenSessionAsync(TimeSpan timeout, bool hasPriority = false, Guid? openingId = null)
    {
        try
        {
            var opening = pump.ProposeOpeningAsync(openingId, timeout, hasPriority);
            var applied = await setup.AwaitProposal(opening, timeout, setup.Time);
            return new(applied.Session, applied.Result);
        }
        catch (TimeoutException)
        {
            return new(null, NotCommittedWithin(timeout));
        }
    }

    /// <summary>Takes a well-formed write along its route. It waits or coordinates only if it is alone in its call.</summary>
    public async Task<WriteResult> WriteAsync(
        WriteCommand command, bool isAlone, TimeSpan timeout, WriteTrace? trace = null, bool hasPriority = false, TimeSpan? hold = null)
    {
        var begunAt = setup.Time.GetTimestamp();
        var route = Route(command.Operation);
        if (!isAlone && RefusalInSharedCall(route) is { } refusal)
        {
            return refusal;
        }

        switch (route)
        {
            case WriteRoute.Refuse:
                return Busy;
            case WriteRoute.Coordinate:
                return await CoordinateAsync(command, (BatchOperation)command.Operation, new(setup.Time, timeout), trace);
            case WriteRoute.Wait:
                return await WaitAndWriteAsync(command, new(setup.Time, timeout, hold), trace);
        }

        WriteResult result;
        try
        {
            result = (await ProposeAsync(command, timeout, trace, hasPriority)).Result;
        }
        catch (TimeoutException)
        {
            return NotCommittedWithin(timeout);
        }

        // An intent may have come before it in the log. The trace has ended with that answer.
        return isAlone && result is Rejected { MustWait: true }
            ? await WaitAndWriteAsync(command, new(setup.Time, timeout - setup.Time.GetElapsedTime(begunAt), hold), trace: null)
            : result;
    }

    // Not async, which would cost each write an allocation. So the callers catch the timeout.
    private Task<ApplyResult> ProposeAsync(KeyValueCommand command, TimeSpan timeout, WriteTrace? trace, bool hasPriority) =>
        setup.AwaitProposal(
            pump.ProposeAsync(KeyValueCommandCodec.Encode(command), timeout, trace, hasPriority, command as WriteCommand),
            timeout, setup.Time);

    private Rejected? RefuseUnlessLeader()
    {
        var status = pump.Status;
        if (status.Role == RaftRole.Leader)
        {
            return null;
        }

        // The pump has not seen this request. A silent group would not notice the loss of its leader.
        pump.Wake();
        return Rejected.By(RejectionReason.NotLeader, "this replica does not lead", status.Leader?.Seat());
    }

    private async Task<WriteResult> WaitAndWriteAsync(WriteCommand command, TimeLimit limit, WriteTrace? trace)
    {
        setup.OnWait?.Invoke(WaitingRequest.Write);
        if (RefuseUnlessLeader() is { } notLeader)
        {
            return notLeader;
        }

        using var place = waiting.TryEnter(OperationLimits.BytesOf(command.Operation));
        return place is null
            ? new Rejected(RejectionReason.Overloaded, waiting.Refusal) : await WriteWhenFreeAsync(command, place, limit, trace);
    }

    private async Task<WriteResult> CoordinateAsync(WriteCommand command, BatchOperation batch, TimeLimit limit, WriteTrace? trace)
    {
        if (RefuseUnlessLeader() is { } notLeader)
        {
            return notLeader;
        }

        using var place = waiting.TryEnter(OperationLimits.BytesOf(batch));
        if (setup.Calls.Keyspace is not { } keyspace || !TransactionLimits.MayRun(keyspace, batch))
        {
            return new Rejected(RejectionReason.NotReady, "this silo does not know yet that the keyspace has transactions");
        }

        if (TransactionLimits.DescribeProblem(keyspace, batch) is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        var plan = new TransactionPlan(keyspace, batch);
        return plan.Decider != setup.Shard ? new Rejected(RejectionReason.WrongShard, "the key of the batch is not in this shard's range")
            : place is null ? await coordinator.RefuseAsync(command, plan, limit, waiting.Refusal)
            : await coordinator.CommitAsync(command, plan, limit, trace);
    }

    private bool HasItsTurn(PrepareOperation prepare)
    {
        // A repeated prepare gets its first answer.
        if (pump.Open.FindIntent(prepare.Attempt) is not null)
        {
            return true;
        }

        var uses = KeyUse.Of(prepare);
        var isFree = !waiting.WouldPass(prepare.Part) && !reservations.IsInTheWayOf(uses, prepare.BegunAtTicks)
            && pump.Open.FindHolders(uses).Length == 0;
        if (prepare.ReservesFor > TimeSpan.Zero)
        {
            // Also if they are free: the attempt may fail in another shard.
            reservations.Reserve([.. KeyUse.DistinctOf(prepare)], prepare.BegunAtTicks, prepare.ReservesFor, prepare.Attempt);
        }
        else if (isFree)
        {
            reservations.End(prepare.BegunAtTicks);
        }
        else
        {
            reservations.Reserve(pump.Open.FindShared(prepare.Part), prepare.BegunAtTicks, KeyReservations.AgainstReaders);
        }

        return isFree;
    }

    // A finish is never refused. After an abort, the next attempt needs the keys.
    private WriteRoute EndReservations(FinishOperation finish)
    {
        if (finish.IsCommit)
        {
            reservations.End(finish.Attempt);
        }

        return WriteRoute.Propose;
    }

    // Renewals go on, so that a pause costs nobody his lock.
    private bool IsPaused(WriteOperation operation) =>
        pump.Pause.IsOn && operation is not (TransactionStep or KeepAliveOperation or GrantLeaseOperation);

    private async Task<WriteResult> WriteWhenFreeAsync(
        WriteCommand command, TransactionWaits.Place place, TimeLimit limit, WriteTrace? trace)
    {
        while (true)
        {
            if (setup.RefusalByRestore(command) is { } closed)
            {
                return closed;
            }

            if (IsPaused(command.Operation))
            {
                await limit.WaitAsync(pump.Pause.Ended, pump.Pause.Left < limit.LeftToWait ? pump.Pause.Left : limit.LeftToWait);
                if (limit.LeftToWait == TimeSpan.Zero)
                {
                    return new Rejected(RejectionReason.Overloaded, "a backup or a snapshot has paused writes") { MustWait = true };
                }

                continue;
            }

            var holders = pump.Open.FindHolders(KeyUse.Of(command.Operation));
            if (holders.Length == 0)
            {
                var proposing = pump.ProposeAsync(KeyValueCommandCodec.Encode(command), limit.Left, trace, command: command);
                if (!await limit.WaitAsync(proposing, limit.Left))
                {
                    return new Unknown("not committed in time, after a wait for a transaction");
                }

                var applied = await proposing;
                if (applied.Holders is null)
                {
                    return applied.Result;
                }

                holders = applied.Holders;
            }

            if (!await place.ClaimAndWaitAsync(holders, limit))
            {
                return new Rejected(RejectionReason.Overloaded, HeldReads.DescribeWait(holders[0])) { MustWait = true };
            }
        }
    }
}
