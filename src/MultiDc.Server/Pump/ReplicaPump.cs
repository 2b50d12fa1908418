using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Runs a replica. Any thread may call it: requests go into a bounded inbox or are refused immediately, and <see cref="PumpLoop"/> handles
/// them one after the other. A plain class: it needs no silo, and runs on the scheduler that starts it.
/// </summary>
internal sealed partial class ReplicaPump : IAsyncDisposable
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
        Admission = new(setup, loop.Status, loop.CatchUps.Throttle);
        stopping.Token.UnsafeRegister(static inbox => ((ReplicaInbox)inbox!).Wake.End(), inbox);
        if (setup.Suspicions is { } suspicions)
        {
            setup.Sender.ReadFitness = () => suspicions.Fitness;
            setup.Sender.IsWriting = () => loop.Keepalive is { IsWriteSlow: true };
        }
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

    /// <inheritdoc cref="Pump.HistoryFetcher"/>
    public HistoryFetcher HistoryFetcher => loop.HistoryFetcher;

    /// <summary>True if the node waits for an input. Then the pump takes no ticks either, so that an idle group costs nothing.</summary>
    public bool IsQuiesced => Status.IsQuiesced;

    /// <summary>The bytes of all keys and values.</summary>
    public StateSize Size => loop.Size;

    /// <summary>The intents and decisions of the state.</summary>
    public OpenTransactions Open => loop.Open;

    /// <inheritdoc cref="KeyValueStateMachine.LastChange"/>
    public LogIndex LastChange => loop.LastChange;

    /// <inheritdoc cref="KeyValueStateMachine.LastTransaction"/>
    public Revision LastTransaction => new(loop.LastTransaction.Value);

    /// <inheritdoc cref="WritePause"/>
    public WritePause Pause => loop.Pause;

    public SplitGate Split => loop.Split;

    /// <summary>Calls after each round, on the pump's turn, while this replica leads and its state has intents or decisions.</summary>
    public void WhileTransactionsAreOpen(Action call) => loop.KeepTransactions = call;

    /// <summary>How much has arrived of the snapshot that the replica gets now. Null: none is on its way.</summary>
    public ArrivedPart? Arrived => loop.Arrivals.Arrived;

    /// <summary>If it leads: the followers that are behind. Null if none is.</summary>
    public ReplicaCatchUp[]? CatchUps => loop.CatchUps.Current;

    /// <inheritdoc cref="WriteAdmission"/>
    public WriteAdmission Admission { get; }

    /// <summary>Ends when the loop has ended, for whatever reason, and the store is closed. Never faults.</summary>
    public Task<PumpStop> Completion => completion ?? throw new InvalidOperationException("the pump was not started");

    /// <summary>For tests.</summary>
    internal RaftNode Node => loop.Node;

    internal ReplicaMetrics Metrics => setup.Metrics;

    internal LogBudget LogBudget => setup.LogBudget;

    internal RefillBudget RefillBudget => setup.RefillBudget;

    internal RefillRate RefillRate => setup.RefillRate;

    /// <inheritdoc cref="PumpLoop.IsWriting"/>
    internal bool IsWriting => loop.IsWriting;

    internal int WaitingMessages => inbox.MessageCount;

    internal int WaitingRequests => inbox.RequestCount - inbox.ReserveCount;

    internal int WaitingInReserve => inbox.ReserveCount;

    internal int OpenProposals => loop.OpenProposals;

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

    /// <summary>Takes what a frame says besides its messages: about its sender's opening and watchers, and about the backlog.</summary>
    public void LearnOpening(ReplicaId member, ReplicaFrame frame)
    {
        loop.Probes.Learn(member, frame);
        loop.Fitness.Learn(member, frame);
        loop.BacklogNeeds?.Hear(member, frame);
        loop.WatchesOfOthers.Add(new(frame.WatchedLengths, frame.WatchedHashes), time);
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
        var isBusy = bytes > 0 && !Admission.AdmitsEntries(bytes);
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

    /// <summary>Takes a chunk of a snapshot, after those before it.</summary>
    public Task<SnapshotChunkReply> TakeChunkAsync(SnapshotRequest request, SnapshotChunk chunk)
    {
        // A refusal ends the whole snapshot. So a chunk takes the reserve while callers or other chunks crowd the inbox.
        var isCrowded = inbox.RequestCount >= Math.Min(4 * ReplicaInbox.ReservedRequests, setup.Options.MaxWaitingRequests);
        var arrival = new ChunkArrival(request, chunk, loop.Arrivals.TakeAsync) { HasPriority = isCrowded };
        setup.Load?.NoteWritten(chunk.Rows.Sum(static row => (long)row.Key.Length + row.Value.Length));
        var delay = Admission.ChunkDelay;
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

    /// <inheritdoc cref="IReplicaPeerGrain.MoveLeaderAsync"/>
    public Task<bool> MoveLeaderAsync(DatacenterId to) => turns.RunAsync(() => loop.Placement.MoveTo(to), false);

    /// <summary>
    /// Before the silo stops: hands the leadership to the fittest replica, and sends watchers elsewhere, because Orleans would wait for
    /// their calls. Ends when another replica leads. Ends immediately if this one does not lead, or no other replica can. It has no time
    /// limit of its own.
    /// </summary>
    public async Task HandOverLeadershipAsync()
    {
        History.SendAway();
        if (await turns.RunAsync(loop.Suspicion.HandOverBeforeStop, false))
        {
            await loop.Status.LostLeadership;
        }
    }

    /// <summary>
    /// Removes the entries up to an index from the log, the backlog and the watch history, without waking the group. A member that still
    /// lacks them gets a snapshot. False if that is not possible now.
    /// </summary>
    public async Task<bool> PurgeAsync(LogIndex upTo)
    {
        if (!await await turns.RunAsync(() => loop.Compaction.PurgeAsync(upTo), Task.FromResult(false)))
        {
            return false;
        }

        History.EvictUpTo(new(upTo.Value));
        return true;
    }

    /// <inheritdoc cref="SnapshotArrivals.DropAbandonedAsync"/>
    public void DropAbandonedSnapshot()
    {
        if (loop.Arrivals.HasStagedRows)
        {
            _ = turns.ContinueAsync(loop.Arrivals.DropAbandonedAsync);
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
            // A slow silo also loses its connections to healthy datacenters. See WitnessDelay.
            if (setup.Suspicions is { Fitness: not Fitness.Healthy })
            {
                return;
            }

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

    private long? GivenUpAt(TimeSpan? patience) =>
        patience is { } limit ? time.GetTimestamp() + (long)(limit.TotalSeconds * time.TimestampFrequency) : null;

    private TimeSpan? RetryAfterOf(RejectionReason reason) => reason == RejectionReason.Overloaded ? setup.Options.RetryAfter : null;
}
