using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Runs a replica. Any thread may call it: requests go into a bounded inbox or are refused immediately, and <see cref="PumpLoop"/> handles
/// them one after the other. A plain class: it needs no silo, and runs on the scheduler that starts it.
/// </summary>
internal sealed class ReplicaPump : IAsyncDisposable
{
    private readonly ReplicaPumpSetup setup;
    private readonly TimeProvider time;
    private readonly ReplicaInbox inbox;
    private readonly PumpTurns turns;
    private readonly PumpLoop loop;
    private readonly CancellationTokenSource stopping = new();
    private readonly ConcurrentDictionary<DatacenterId, byte> missQueued = [];
    private Task<PumpStop>? completion;

    public ReplicaPump(ReplicaPumpSetup setup)
    {
        (this.setup, time) = (setup, setup.Time);
        inbox = new(setup.Options.MaxWaitingMessages, setup.Options.MaxWaitingRequests);
        turns = new(inbox, setup.Options, setup.Metrics);
        loop = new(setup, inbox, turns, stopping);
        stopping.Token.UnsafeRegister(static inbox => ((ReplicaInbox)inbox!).Wake.End(), inbox);
    }

    /// <summary>The keys of the shard.</summary>
    public KeyRange Range => setup.Range;

    /// <summary>What the node was doing after its last round.</summary>
    public PumpStatus Status => loop.Status.Current;

    /// <inheritdoc cref="PublishedStatus.WhenChanged"/>
    public void WhenStatusChanges(Action call) => loop.Status.WhenChanged(call);

    /// <inheritdoc cref="PublishedStatus.LeadershipChanged"/>
    public Task LeadershipChanged => loop.Status.LeadershipChanged;

    /// <inheritdoc cref="PublishedStatus.IsClosed"/>
    public bool IsClosed => loop.Status.IsClosed;

    /// <summary>The recent changes of the state, for watches.</summary>
    public ChangeHistory History => setup.History;

    /// <summary>True if the node waits for an input. Then the pump takes no ticks either, so that an idle group costs nothing.</summary>
    public bool IsQuiesced => Status.IsQuiesced;

    /// <summary>The bytes of all keys and values.</summary>
    public StateSize Size => loop.Size;

    /// <summary>The intents and decisions of the state.</summary>
    public OpenTransactions Open => loop.Open;

    /// <inheritdoc cref="KeyValueStateMachine.LastChange"/>
    public LogIndex LastChange => loop.LastChange;

    /// <inheritdoc cref="WritePause"/>
    public WritePause Pause => loop.Pause;

    /// <summary>Calls after each round, on the pump's turn, while this replica leads and its state has intents or decisions.</summary>
    public void WhileTransactionsAreOpen(Action call) => loop.KeepTransactions = call;

    /// <summary>How much has arrived of the snapshot that the replica gets now. Null: none is on its way.</summary>
    public ArrivedPart? Arrived => loop.Arrivals.Arrived;

    /// <summary>If it leads: the followers that are behind. Null if none is.</summary>
    public ReplicaCatchUp[]? CatchUps => loop.CatchUps.Current;

    /// <inheritdoc cref="Pump.CatchUpThrottle"/>
    public CatchUpThrottle CatchUpThrottle => loop.CatchUps.Throttle;

    /// <summary>Ends when the loop has ended, for whatever reason, and the store is closed. Never faults.</summary>
    public Task<PumpStop> Completion => completion ?? throw new InvalidOperationException("the pump was not started");

    /// <summary>For tests.</summary>
    internal RaftNode Node => loop.Node;

    internal LogBudget LogBudget => setup.LogBudget;

    internal RefillBudget RefillBudget => setup.RefillBudget;

    internal RefillRate RefillRate => setup.RefillRate;

    /// <inheritdoc cref="PumpLoop.IsWriting"/>
    internal bool IsWriting => loop.IsWriting;

    internal int WaitingMessages => inbox.MessageCount;

    internal int WaitingRequests => inbox.RequestCount;

    internal int OpenProposals => loop.OpenProposals;

    // The ring's shard is never slowed: everything else depends on it.
    private SiloLoad? Throttle => setup.Sender.Address.Shard == ShardId.Ring ? null : setup.Load;

    /// <summary>Starts the loop, which then stays on the scheduler.</summary>
    /// <param name="scheduler">Runs the pump.</param>
    /// <param name="ticks">Ticks the pump while it needs ticks. Null: the caller calls <see cref="Tick"/>.</param>
    public void Start(TaskScheduler scheduler, ITickSource? ticks = null) => completion = Background.Begin(() =>
        Task.Factory.StartNew(() => loop.RunAsync(ticks), CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap());

    /// <summary>Ends the loop and closes the store.</summary>
    public async ValueTask DisposeAsync()
    {
        // Not CancelAsync, which uses the thread pool: what waits here must wake on the pump's own scheduler.
        stopping.Cancel();
        if (completion is not null)
        {
            await completion;
        }

        stopping.Dispose();
    }

    /// <inheritdoc cref="PumpTicks.Tick"/>
    public void Tick() => loop.Ticks.Tick();

    /// <summary>Takes what a frame says besides its messages: about its sender's opening, and about the backlog.</summary>
    public void LearnOpening(ReplicaId member, ReplicaFrame frame)
    {
        loop.Probes.Learn(member, frame);
        loop.BacklogNeeds?.Hear(member, frame);
    }

    /// <summary>
    /// Delivers a Raft message. False if it was dropped. Only a witness gets a snapshot here, as it stores no state. Others get chunks.
    /// </summary>
    public bool TryDeliver(RaftMessage message)
    {
        var status = Status;
        if (message is SnapshotRequest snapshot && !loop.Arrivals.TakesWithoutState(snapshot, status.Configuration, status.Last))
        {
            loop.Arrivals.DropWithoutState();
            return false;
        }

        var bytes = PumpLoop.BytesOf(message);
        var isBusy = bytes > 0 && Throttle?.AdmitsEntries(bytes) == false;
        if (isBusy || (bytes > 0 && !loop.Memory.TryAddEntries(bytes)))
        {
            setup.Metrics.MessagesDropped.Add(1, new KeyValuePair<string, object?>("reason", isBusy ? "store_busy" : "memory_full"));
            if (loop.Keepalive is { } keepalive)
            {
                _ = inbox.TryAddMessage(keepalive.ReplaceDropped(message));
            }

            return false;
        }

        // The status of the last round says which answers change nothing. These may wait for the next heartbeat. An answer to a later
        // message is not among them, and wakes the pump.
        if (inbox.TryAddMessage(message, wakes: !status.Uneventful.Include(message)))
        {
            return true;
        }

        loop.Memory.Remove(bytes);
        setup.Metrics.MessagesDropped.Add(1, new KeyValuePair<string, object?>("reason", "inbox_full"));
        return false;
    }

    /// <summary>
    /// Proposes a command. The result comes when the entry at its index is applied: the command itself, or what another leader has put
    /// there.
    /// </summary>
    /// <param name="payload">The command.</param>
    /// <param name="patience">The time after which the caller waits no more, so that the command is not proposed. Null: no limit.</param>
    /// <param name="trace">Null if nobody records one.</param>
    /// <param name="hasPriority">True if it may use the reserve.</param>
    public Task<ApplyResult> ProposeAsync(
        ReadOnlyMemory<byte> payload, TimeSpan? patience = null, WriteTrace? trace = null, bool hasPriority = false) =>
        ProposeAsync(_ => loop.Clock.Propose(payload), patience, trace, payload.Length, hasPriority);

    /// <summary>Proposes a command whose result is returned together with others.</summary>
    /// <param name="payload">The command.</param>
    /// <param name="patience">The time after which the caller waits no more, so that the command is not proposed. Null: no limit.</param>
    /// <param name="decisions">Collects the results.</param>
    /// <param name="write">The index of the write among them.</param>
    /// <param name="trace">Null if nobody records one.</param>
    /// <param name="hasPriority">True if it may use the reserve.</param>
    public void Propose(
        ReadOnlyMemory<byte> payload, TimeSpan? patience, WriteDecisions decisions, int write, WriteTrace? trace,
        bool hasPriority = false) =>
        HandIn(new ProposeTogether(loop.Clock, payload, decisions, write)
        {
            GivenUpAt = GivenUpAt(patience),
            Trace = trace,
            WaitingBytes = payload.Length,
            HasPriority = hasPriority,
        });

    /// <summary>
    /// Changes the membership (dissertation §4). <see cref="Applied"/> when the first configuration of the change is committed. A joint
    /// one is left later, see <see cref="PumpStatus.Configuration"/>.
    /// </summary>
    public async Task<WriteResult> ChangeConfigurationAsync(
        IReadOnlyList<ConfigurationChange> changes, ConfigurationTransition transition) =>
        (await ProposeAsync(node => node.ProposeConfiguration(changes, transition))).Result;

    /// <summary>Leaves a joint configuration that was entered explicitly.</summary>
    public async Task<WriteResult> LeaveJointAsync() => (await ProposeAsync(static node => node.ProposeLeaveJoint())).Result;

    /// <summary>Reads linearizably. Under a published lease, the caller's thread reads the state without waiting for the pump.</summary>
    /// <param name="read">Reads.</param>
    /// <param name="refuse">Makes a refusal.</param>
    /// <param name="patience">The time after which the caller waits no more, so that the read is not started. Null: no limit.</param>
    /// <param name="hasPriority">True if it may use the reserve.</param>
    public Task<TReply> ReadAsync<TReply>(
        Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse, TimeSpan? patience = null,
        bool hasPriority = false) =>
        loop.Lease.Find() is { } lease
            ? ReadUnderLeaseAsync(lease, read, refuse, hasPriority)
            : ReadOnTurnAsync(read, refuse, patience, hasPriority);

    /// <inheritdoc cref="IReplicaState.ReadsFromDisk"/>
    public bool ReadsFromDisk => setup.Storage.State.ReadsFromDisk;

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
        async state => new LeaseReply(
            ShardClock.Describe(lease, loop.Clock.Read()) ?? await loop.KeyLeases.ReadAsync(state, lease), null)
        {
            Revision = new(state.Applied.Value),
        },
        static rejected => new LeaseReply(null, rejected));

    /// <summary>Returns the remaining time of all leases on keys by this replica's clock, whoever leads.</summary>
    public Task<ImmutableArray<RemainingLease>> GetRemainingLeasesAsync() => turns.RunAsync(() => loop.KeyLeases.Remaining, []);

    /// <summary>Takes a chunk of a snapshot, after those before it.</summary>
    public Task<SnapshotChunkReply> TakeChunkAsync(SnapshotRequest request, SnapshotChunk chunk)
    {
        // A refusal ends the whole snapshot. So a chunk takes the reserve while callers crowd the inbox.
        var isCrowded = inbox.RequestCount >= 4 * ReplicaInbox.ReservedRequests;
        var arrival = new ChunkArrival(request, chunk, loop.Arrivals.TakeAsync) { HasPriority = isCrowded };
        setup.Load?.NoteWritten(chunk.Rows.Sum(static row => (long)row.Key.Length + row.Value.Length));
        var delay = Throttle?.ChunkDelay ?? TimeSpan.Zero;
        return turns.TryAdd(arrival) is not null ? Task.FromResult(new SnapshotChunkReply(false))
            : delay > TimeSpan.Zero ? ReplyLateAsync()
            : arrival.Reply;

        // The sender then sends less at once.
        async Task<SnapshotChunkReply> ReplyLateAsync()
        {
            await Task.Delay(delay, time);
            return await arrival.Reply;
        }
    }

    /// <summary>Begins to hand the leadership over.</summary>
    public Task<bool> TransferLeadershipAsync(ReplicaId to) => turns.RunAsync(() => loop.Node.TransferLeadership(to), false);

    /// <summary>
    /// Before the silo stops: hands the leadership to the replica that can take over soonest, and sends watchers elsewhere, because Orleans
    /// would wait for their calls. Ends when another replica leads. Ends immediately if this one does not lead, or no other replica can. It
    /// has no time limit of its own.
    /// </summary>
    public async Task HandOverLeadershipAsync()
    {
        History.SendAway();
        if (await turns.RunAsync(() => loop.Node.HandOverLeadership(), false))
        {
            await loop.Status.LostLeadership;
        }
    }

    /// <summary>Wakes the group if it is silent.</summary>
    public void Wake()
    {
        if (IsQuiesced)
        {
            _ = turns.RunAsync(WakeNode, false);
        }

        bool WakeNode()
        {
            loop.Node.Wake();
            return true;
        }
    }

    /// <summary>
    /// A datacenter seems to be down. The replica no longer waits for a leader there, nor for a follower if a witness can stand in for it.
    /// </summary>
    public void Miss(DatacenterId datacenter)
    {
        // Not as a request, because that queue may be full. The other queue has no limit, so a datacenter is in it at most once.
        var status = Status;
        var concerns = status.Leader?.Datacenter == datacenter || LeadsWithWitnesses(status.Role, status.Configuration);
        if (concerns && missQueued.TryAdd(datacenter, 0))
        {
            turns.Continue(() =>
            {
                missQueued.TryRemove(datacenter, out _);
                MissOnTurn(datacenter);
            });
        }
    }

    private void MissOnTurn(DatacenterId datacenter)
    {
        var node = loop.Node;
        if (LeadsWithWitnesses(node.Role, node.Configuration))
        {
            foreach (var gone in node.Configuration.Members.Where(member => setup.Members.DatacenterOf(member) == datacenter))
            {
                PumpLog.LeftOut(setup.Logger, setup.Sender.Address, datacenter);
                node.ReportGone(gone);
            }
        }
        else if (setup.Members.PlaceOf(node.Leader)?.Datacenter == datacenter)
        {
            PumpLog.Missed(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetLeader();
        }
    }

    private static bool LeadsWithWitnesses(RaftRole role, GroupConfiguration configuration) =>
        role == RaftRole.Leader && !configuration.Witnesses.IsEmpty;

    // The state of a replica without a vote may be incomplete or outdated without limit. So it serves no reads, not even stale ones.
    private string? DescribeWhyNoState(GroupConfiguration configuration) => configuration.IsWitness(loop.Node.Id) ? "a witness has no state"
        : configuration.IsVoter(loop.Node.Id) ? null
        : "the replica has no vote";

    private string? DescribeWhyRewound() =>
        loop.IsRewound ? "the replica was restarted, and has not applied its log again yet" : null;

    private Task<ApplyResult> ProposeAsync(
        Func<RaftNode, ProposalResult> propose, TimeSpan? patience = null, WriteTrace? trace = null, int bytes = 0,
        bool hasPriority = false)
    {
        var request = new ProposeAlone(propose)
        {
            GivenUpAt = GivenUpAt(patience),
            Trace = trace,
            WaitingBytes = bytes,
            HasPriority = hasPriority,
        };
        HandIn(request);
        return request.Result;
    }

    private void HandIn(ProposeRequest request)
    {
        if (request.WaitingBytes > 0 && Status.Role == RaftRole.Leader
            && Throttle?.AdmitsWrite(request.WaitingBytes, request.HasPriority) == false)
        {
            const string why = "the silo's disk is behind with earlier writes";
            setup.Metrics.RefusedBusy.Add(1);
            request.Complete(new(new Rejected(RejectionReason.Overloaded, why) { RetryAfter = setup.Options.RetryAfter }));
        }
        else if (request.WaitingBytes > 0 && !loop.Memory.TryAddWrite(request.WaitingBytes, request.HasPriority))
        {
            request.Complete(new(RefuseForLackOfMemory()));
        }
        else if (turns.TryAdd(request) is var (reason, detail))
        {
            loop.Memory.Remove(request.WaitingBytes);
            request.Complete(new(new Rejected(reason, detail) { RetryAfter = RetryAfterOf(reason) }));
        }
    }

    private Rejected RefuseForLackOfMemory()
    {
        // The leader's silo may have room.
        if (Status is { Role: not RaftRole.Leader } status)
        {
            return Rejected.By(RejectionReason.NotLeader, "this replica does not lead", status.Leader?.Seat());
        }

        setup.Metrics.RequestsRefused.Add(1);
        return new(RejectionReason.Overloaded, $"the silo's memory for writes is in use (LogMemoryBytes, {setup.LogBudget.MaxBytes})")
        {
            RetryAfter = setup.Options.RetryAfter,
        };
    }

    private Task<TReply> ReadOnTurnAsync<TReply>(
        Func<IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse, TimeSpan? patience = null, bool hasPriority = false)
    {
        var request = new LinearizableRead<TReply>(read, refuse) { GivenUpAt = GivenUpAt(patience), HasPriority = hasPriority };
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

    private long? GivenUpAt(TimeSpan? patience) =>
        patience is { } limit ? time.GetTimestamp() + (long)(limit.TotalSeconds * time.TimestampFrequency) : null;

    private TimeSpan? RetryAfterOf(RejectionReason reason) => reason == RejectionReason.Overloaded ? setup.Options.RetryAfter : null;
}
