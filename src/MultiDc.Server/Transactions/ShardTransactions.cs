using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// The writes of a replica beside transactions. A write is first proposed like any other, unless <see cref="Screen"/> refuses it. If its
/// result says that it must wait, <see cref="WaitAndWriteAsync"/> takes over. Only a call with one request does that: in a shared call
/// it would delay the others. Plain classes: they run on the caller's scheduler, so the simulator runs them unchanged.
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

    /// <summary>Why a well-formed write must not be proposed now. Null: hand it to the pump, which may refuse it too.</summary>
    public Rejected? Screen(WriteOperation operation) => operation switch
    {
        // A question is logged behind the attempt's own entry, if there ever is one. So its answer is final.
        AskOperation ask => coordinator.IsPreparing(ask.Attempt) ? Busy : null,
        BatchOperation { SpansShards: true } => KeyValueStateMachine.Held,
        FinishOperation finish => EndReservations(finish),

        // The rest only saves log entries, or is fair to those who wait. The state machine decides.
        _ when !(pump.Open.HasIntents || pump.Pause.IsOn || operation is PrepareOperation) || pump.Status.Role != RaftRole.Leader => null,
        PrepareOperation prepare => HasItsTurn(prepare) ? null : Busy,
        _ => IsPaused(operation) || pump.Open.FindHolders(KeyUse.Of(operation)).Length > 0 ? KeyValueStateMachine.Held : null,
    };

    /// <summary>Coordinates a batch over several shards, or lets another write wait for its keys and proposes it then.</summary>
    public async Task<WriteResult> WaitAndWriteAsync(WriteCommand command, TimeSpan timeout, WriteTrace? trace = null)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        if (pump.Status is { Role: not RaftRole.Leader } status)
        {
            // The pump has not seen this request. A silent group would not notice the loss of its leader.
            pump.Wake();
            return Rejected.By(RejectionReason.NotLeader, "this replica does not lead", status.Leader?.Seat());
        }

        using var place = waiting.TryEnter(OperationLimits.BytesOf(command.Operation));
        if (command.Operation is not BatchOperation { SpansShards: true } batch)
        {
            return place is null
                ? new Rejected(RejectionReason.Overloaded, waiting.Refusal) : await WriteAsync(command, place, limit, trace);
        }

        if (setup.Calls.Keyspace is not { HasTransactions: true } keyspace)
        {
            return new Rejected(RejectionReason.NotReady, "this silo does not know yet that the keyspace has transactions");
        }

        if (TransactionLimits.DescribeProblem(keyspace, batch) is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        var plan = new TransactionPlan(keyspace, batch);
        return plan.Decider != setup.Shard ? new Rejected(RejectionReason.WrongShard, "the key of the batch is not in this shard's range")
            : place is null ? await coordinator.RefuseAsync(command, plan, limit)
            : await coordinator.CommitAsync(command, plan, limit, trace);
    }

    private bool HasItsTurn(PrepareOperation prepare)
    {
        // A repeated prepare gets its first answer.
        if (pump.Open.FindIntent(prepare.Attempt) is not null)
        {
            return true;
        }

        var isFree = !waiting.WouldPass(prepare.Part) && !reservations.IsInTheWayOf(KeyUse.Of(prepare), prepare.BegunAtTicks)
            && pump.Open.FindHolders(KeyUse.Of(prepare)).Length == 0;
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
    private Rejected? EndReservations(FinishOperation finish)
    {
        if (finish.IsCommit)
        {
            reservations.End(finish.Attempt);
        }

        return null;
    }

    // Renewals go on, so that a pause costs nobody his lock.
    private bool IsPaused(WriteOperation operation) =>
        pump.Pause.IsOn && operation is not (TransactionStep or KeepAliveOperation or GrantLeaseOperation);

    private async Task<WriteResult> WriteAsync(WriteCommand command, TransactionWaits.Place place, TimeLimit limit, WriteTrace? trace)
    {
        while (true)
        {
            if (IsPaused(command.Operation))
            {
                await limit.WaitAsync(pump.Pause.Ended, pump.Pause.Left < limit.LeftToWait ? pump.Pause.Left : limit.LeftToWait);
                if (limit.LeftToWait == TimeSpan.Zero)
                {
                    return new Rejected(RejectionReason.Overloaded, "a backup has paused writes") { MustWait = true };
                }

                continue;
            }

            var holders = pump.Open.FindHolders(KeyUse.Of(command.Operation));
            if (holders.Length == 0)
            {
                var proposing = pump.ProposeAsync(KeyValueCommandCodec.Encode(command), limit.Left, trace);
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
