using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>Reads the state, on the pump's turn or under a lease.</summary>
internal sealed partial class ReplicaPump
{
    /// <inheritdoc cref="IReplicaState.ReadsFromDisk"/>
    public bool ReadsFromDisk => setup.Storage.State.ReadsFromDisk;

    /// <summary>
    /// True if a read that its caller checks later may use <see cref="ReadOwnStateAsync"/>. Under a lease that would save nothing. And a
    /// silent leader may have lost its majority long ago, unless its silo's pings show otherwise.
    /// </summary>
    public bool MayReadUnconfirmed => Status is { Role: RaftRole.Leader } status && loop.Lease.Find() is null
        && (!status.IsQuiesced || setup.Suspicions is { HearsAllPeers: true });

    /// <summary>True if clients should go to the leader instead of waiting for this replica.</summary>
    public bool IsDegradedFollower =>
        setup.Suspicions is { IsDegraded: true } && Status is { Role: not RaftRole.Leader, Leader: not null };

    /// <summary>Reads linearizably. Under a published lease, the caller's thread reads the state without waiting for the pump.</summary>
    /// <param name="read">Reads.</param>
    /// <param name="refuse">Makes a refusal.</param>
    /// <param name="patience">The time after which the caller waits no more, so that the read is not started. Null: no limit.</param>
    /// <param name="hasPriority">True if it may use the reserve.</param>
    /// <param name="allowsFollower">True if a follower may serve it.</param>
    public Task<TReply> ReadAsync<TReply>(
        Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse, TimeSpan? patience = null,
        bool hasPriority = false, bool allowsFollower = false) =>
        loop.Lease.Find() is { } lease
            ? ReadUnderLeaseAsync(lease, read, refuse, hasPriority)
            : ReadOnTurnAsync(read, refuse, patience, hasPriority, allowsFollower);

    /// <summary>Brings the rows of keys into memory before a read is handed in, so that the pump need not wait for the disk.</summary>
    public Task ReadAheadAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes = long.MaxValue) =>
        KeyValueReader.ReadAheadAsync(setup.Storage.State, keys, maxBytes);

    /// <summary>Reads the applied state, however old it is.</summary>
    /// <param name="read">Reads.</param>
    /// <param name="refuse">Makes a refusal.</param>
    /// <param name="mayBeRewound">
    /// True if the state may even be older than one that the replica has served before it was restarted.
    /// </param>
    public Task<TReply> ReadOwnStateAsync<TReply>(
        Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse, bool mayBeRewound = false)
    {
        var turn = new TurnRequest<TReply>(
            () => (DescribeWhyNoState(loop.Node.Configuration) ?? (mayBeRewound ? null : DescribeWhyRewound())) is { } why
                ? ValueTask.FromResult(refuse(new(RejectionReason.NotReady, why)))
                : read(setup.Storage.State),
            refuse(new(RejectionReason.NotReady, "the replica has stopped")));
        return turns.TryAdd(turn) is var (reason, detail)
            ? Task.FromResult(refuse(new(reason, detail) { RetryAfter = RetryAfterOf(reason) }))
            : turn.Result;
    }

    /// <summary>Returns how far the log is committed, linearizably. Null if this replica does not lead, or cannot tell.</summary>
    public Task<LogIndex?> ReadIndexAsync() =>
        // The state is read when everything up to the read index is applied. So "Applied" is at least the read index.
        ReadAsync<LogIndex?>(static state => ValueTask.FromResult<LogIndex?>(state.Applied), static _ => null);

    /// <summary>
    /// Returns false if the group does not have the member, and no change of members is in progress. Null if this replica does not lead, or
    /// cannot tell. Always on the pump's turn: a lease lasts while a change waits for the store.
    /// </summary>
    public Task<bool?> KnowsMemberAsync(ReplicaId member) => ReadOnTurnAsync<bool?>(
        _ => ValueTask.FromResult<bool?>(loop.Node.Configuration.Contains(member) || !loop.Node.IsConfigurationCommitted),
        static _ => null);

    /// <summary>
    /// Like <see cref="ReadIndexAsync"/>, for a follower that will wait until it has applied that index. So all followers are told the
    /// commit index now, and not with the next heartbeat.
    /// </summary>
    public async Task<LogIndex?> TellReadIndexAsync()
    {
        var index = await ReadIndexAsync();
        if (index is not null)
        {
            _ = turns.RunAsync(TellCommit, false);
        }

        return index;

        bool TellCommit()
        {
            loop.Node.TellCommit();
            return true;
        }
    }

    /// <summary>
    /// Ends when the log is applied up to the index. False if that never happens here, if too many callers wait, or if the caller's
    /// patience has ended. In the last case the answer may come some time after that.
    /// </summary>
    public Task<bool> WaitUntilAppliedAsync(LogIndex index, TimeSpan patience)
    {
        var wait = new AppliedWait(index, time.GetTimestamp() + (long)(patience.TotalSeconds * time.TimestampFrequency));
        return turns.TryAdd(wait) is null ? wait.Result : Task.FromResult(false);
    }

    /// <summary>Returns why nobody may watch this replica. Null if they may.</summary>
    public string? DescribeWhyNoWatch() =>
        History.IsClosed ? "the replica has stopped, or is about to" : DescribeWhyNoState(Status.Configuration);

    /// <summary>Asks the leader, with the next frames, to tell this replica at once when these keys change.</summary>
    public void AnnounceWatch(WatchFilter filter) =>
        setup.Sender.Watches.Add(filter.MayLag ? default : Basics.WatchedKeys.Of(filter.Bytes.Span), time);

    /// <summary>Call this when a watcher has begun to wait. From then on, a follower holds no committed entries back.</summary>
    public void NoteWatcher()
    {
        if (loop.HeldBack.IsHolding)
        {
            inbox.WakeAgain();
        }
    }

    /// <summary>Reads a lease on keys, linearizably. Always on the pump's turn, because the clock of the leases belongs to it.</summary>
    public Task<LeaseReply> ReadLeaseAsync(LeaseId lease) => ReadOnTurnAsync(
        async state => Split.Refusal is { } refusal ? new(null, refusal) : new LeaseReply(
            ShardClock.Describe(lease, loop.Clock.Read()) ?? await loop.KeyLeases.ReadAsync(state, lease), null)
        {
            Revision = new(state.Applied.Value),
        },
        static rejected => new LeaseReply(null, rejected));

    /// <summary>Returns the remaining time of all leases on keys by this replica's clock, whoever leads.</summary>
    public Task<ImmutableArray<RemainingLease>> GetRemainingLeasesAsync() => turns.RunAsync(() => loop.KeyLeases.Remaining, []);

    // The state of a replica without a vote may be incomplete or outdated without limit. So it serves no reads, not even stale ones.
    private string? DescribeWhyNoState(GroupConfiguration configuration) => configuration.IsWitness(loop.Node.Id) ? "a witness has no state"
        : configuration.IsVoter(loop.Node.Id) ? null
        : "the replica has no vote";

    private string? DescribeWhyRewound() =>
        loop.IsRewound ? "the replica was restarted, and has not applied its log again yet" : null;

    private Task<TReply> ReadOnTurnAsync<TReply>(
        Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse, TimeSpan? patience = null, bool hasPriority = false,
        bool allowsFollower = false)
    {
        var request = new LinearizableRead<TReply>(read, refuse)
        {
            GivenUpAt = GivenUpAt(patience),
            HasPriority = hasPriority,
            AllowsFollower = allowsFollower,
        };
        if (turns.TryAdd(request) is var (reason, detail))
        {
            request.Refuse(new(reason, detail) { RetryAfter = RetryAfterOf(reason) });
        }

        return request.Result;
    }

    // See PublishedLease for why this is linearizable.
    private Task<TReply> ReadUnderLeaseAsync<TReply>(
        PublishedLease.Publication before, Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse,
        bool hasPriority)
    {
        var reading = ReadAndConfirmAsync(read);
        return !reading.IsCompleted ? FinishAsync()
            : Succeeded() && loop.Lease.HasHeldSince(before) ? reading
            : ReadAgainAsync();

        Task<TReply> ReadAgainAsync() => ReadOnTurnAsync(read, refuse, null, hasPriority);

        bool Succeeded() => reading.Exception is null && !reading.IsCanceled;

        async Task<TReply> FinishAsync()
        {
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await (Succeeded() && loop.Lease.HasHeldSince(before) ? reading : ReadAgainAsync()).ConfigureAwait(false);
        }
    }

    // If the store is fenced, closed or broken, the pump meets the same on its turn, and handles it.
    private async Task<TReply> ReadAndConfirmAsync<TReply>(Func<IReplicaState, ValueTask<TReply>> read)
    {
        var reply = await read(setup.Storage.State).ConfigureAwait(false);
        await setup.Storage.ConfirmEpochAsync().ConfigureAwait(false);
        return reply;
    }
}
