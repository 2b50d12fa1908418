using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>A request to a pump, which handles it on its own turn.</summary>
internal abstract class PumpRequest
{
    /// <summary>The time after which nobody waits for the result. Null: somebody always does.</summary>
    public long? GivenUpAt { get; init; }

    /// <summary>True if it may use the reserve: the renewal of a lease, or a request such as a heartbeat.</summary>
    public bool HasPriority { get; init; }

    /// <summary>The pump ended before the request was served.</summary>
    public abstract void Abandon(PumpStop stop);
}

/// <summary>A proposal for the log: a command, or a membership change.</summary>
internal abstract class ProposeRequest : PumpRequest
{
    /// <summary>The entry, once it is in the log. From then on the outcome is unknown until an entry is applied at its index.</summary>
    public EntryId? ProposedAs { get; set; }

    /// <summary>Null if nobody records a trace of it.</summary>
    public WriteTrace? Trace { get; init; }

    /// <summary>What it counts in the silo's <see cref="LogBudget"/> while it waits in the inbox.</summary>
    public int WaitingBytes { get; init; }

    /// <summary>Null if the proposal needs an entry of its own even when it repeats an earlier one.</summary>
    public WriteId? Write { get; init; }

    /// <inheritdoc cref="Grains.OpenSessionRequest.OpeningId"/>
    public Guid? OpeningId { get; init; }

    /// <summary>True if it ends a transaction, so that refusing it would only keep keys held.</summary>
    public bool EndsTransaction { get; init; }

    /// <summary>The latest retry, which gets the same result.</summary>
    public ProposeRequest? Retry { get; set; }

    public abstract ProposalResult ProposeTo(RaftNode node);

    /// <summary>Reports the result. Only the first call counts.</summary>
    public void Complete(ApplyResult result)
    {
        Trace?.Answer(result.Result);
        Report(result);
        Retry?.Complete(result);
    }

    protected abstract void Report(ApplyResult result);

    public override void Abandon(PumpStop stop) => Complete(new(ProposedAs is null
        ? new Rejected(RejectionReason.NotReady, stop.Detail)
        : new Unknown($"the replica stopped: {stop.Detail}")));
}

/// <summary>A proposal with a result of its own.</summary>
/// <param name="propose">Proposes it to the node.</param>
internal sealed class ProposeAlone(Func<RaftNode, ProposalResult> propose) : ProposeRequest
{
    private readonly TaskCompletionSource<ApplyResult> completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<ApplyResult> Result => completion.Task;

    public override ProposalResult ProposeTo(RaftNode node) => propose(node);

    protected override void Report(ApplyResult result) => completion.TrySetResult(result);
}

/// <summary>A command whose result is returned together with others.</summary>
/// <param name="clock">Proposes it.</param>
/// <param name="payload">The command.</param>
/// <param name="decisions">Collects the results.</param>
/// <param name="write">The index of the write among them.</param>
internal sealed class ProposeTogether(ShardClock clock, ReadOnlyMemory<byte> payload, WriteDecisions decisions, int write) : ProposeRequest
{
    public override ProposalResult ProposeTo(RaftNode node) => clock.Propose(payload);

    protected override void Report(ApplyResult result) => decisions.Decide(write, result.Result);
}

/// <summary>A linearizable read.</summary>
internal abstract class LinearizableRead : PumpRequest
{
    /// <summary>True if a follower may serve it, with a read index from its leader.</summary>
    public bool AllowsFollower { get; init; }

    /// <summary>Reads the state now. It is fresh.</summary>
    public async ValueTask ServeAsync(IReplicaState state) => (await ReadAsync(state))();

    /// <summary>Reads the state now. The caller gets the result only when the returned action is called.</summary>
    public abstract ValueTask<Action> ReadAsync(IReplicaState state);

    public abstract void Refuse(ReadRejected rejection);

    public override void Abandon(PumpStop stop) => Refuse(new(RejectionReason.NotReady, stop.Detail));
}

/// <inheritdoc/>
internal sealed class LinearizableRead<TReply>(Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse) : LinearizableRead
{
    private readonly TaskCompletionSource<TReply> completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<TReply> Result => completion.Task;

    public override async ValueTask<Action> ReadAsync(IReplicaState state)
    {
        var reply = await read(state);
        return () => completion.TrySetResult(reply);
    }

    public override void Refuse(ReadRejected rejection) => completion.TrySetResult(refuse(rejection));
}

/// <summary>A caller that waits until the log is applied up to an index.</summary>
/// <param name="index">The index.</param>
/// <param name="deadline">The time after which nobody waits any more.</param>
internal sealed class AppliedWait(LogIndex index, long deadline) : PumpRequest
{
    public long Deadline => deadline;

    private readonly TaskCompletionSource<bool> completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public LogIndex Index => index;

    /// <summary>False if the pump has ended before, or has too many such requests.</summary>
    public Task<bool> Result => completion.Task;

    public void Complete(bool isApplied) => completion.TrySetResult(isApplied);

    public override void Abandon(PumpStop stop) => Complete(false);
}

/// <summary>Any other work that must run between two steps of the node.</summary>
internal sealed class TurnRequest<TReply>(Func<ValueTask<TReply>> turn, TReply whenStopped) : PumpRequest, ITurn
{
    private readonly TaskCompletionSource<TReply> completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<TReply> Result => completion.Task;

    public bool EndsRound { get; init; }

    public async ValueTask RunAsync()
    {
        try
        {
            completion.TrySetResult(await turn());
        }
        finally
        {
            // What the turn throws ends the pump, which no longer knows of this request.
            completion.TrySetResult(whenStopped);
        }
    }

    public override void Abandon(PumpStop stop) => completion.TrySetResult(whenStopped);
}

/// <summary>The part of a <see cref="TurnRequest{TReply}"/> that the pump needs.</summary>
internal interface ITurn
{
    /// <summary>
    /// True if the pump must handle messages and ticks before the next request, because this turn waits for the store. Otherwise, with many
    /// such turns in a row, a follower would not answer heartbeats, and its leader would believe that it is alone.
    /// </summary>
    bool EndsRound { get; }

    ValueTask RunAsync();
}

/// <summary>Why a pump ended.</summary>
internal enum PumpStopReason
{
    /// <summary>The pump was asked to stop.</summary>
    Requested,

    /// <summary>A later activation of the replica opened the store.</summary>
    Fenced,

    /// <summary>The store has no space.</summary>
    StoreFull,

    /// <summary>The store failed; the process must restart.</summary>
    StoreFailed,

    /// <summary>The store's database is unavailable. The replica opens again when it is back.</summary>
    StoreUnavailable,

    /// <summary>The process had no memory left, and must restart. The files are intact.</summary>
    OutOfMemory,

    /// <summary>An invariant was violated. The files are kept for examination.</summary>
    Broken,
}

/// <summary>How a pump ended.</summary>
internal sealed record PumpStop(PumpStopReason Reason, string Detail);
