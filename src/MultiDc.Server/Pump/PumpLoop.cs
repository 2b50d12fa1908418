using MultiDc.Client.Clocks;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// The only code that acts for a replica. Each round takes inputs from the bounded inbox, steps the node, and carries out what the node
/// wants: persist, then send, then apply and answer, then advance. What does not depend on a write need not wait for it.
/// </summary>
internal sealed partial class PumpLoop
{
    private readonly ReplicaPumpSetup setup;
    private readonly ReplicaPumpOptions options;
    private readonly IReplicaStorage storage;
    private readonly ReplicaInbox inbox;
    private readonly CancellationTokenSource stopping;
    private readonly KeyValueStateMachine stateMachine;
    private readonly ReadAhead readAhead;
    private readonly BackgroundWork background = new();
    private readonly PendingProposals proposals;
    private readonly WriteTraces traces;
    private readonly PendingReads reads;
    private readonly AppliedWaits appliedWaits;
    private readonly RefillStreams refillStreams;
    private readonly LogCompaction compaction;
    private readonly BacklogKeeper backlog;
    private readonly BacklogReads backlogReads;
    private readonly ReplicaWriter writer;
    private readonly LeaderSuspicion suspicion;
    private readonly PublishedStamp stamp;
    private readonly Func<ReplicaPlace?> findLeader;
    private readonly Func<MonotonicTime> readClock;
    private readonly WaryClock leaseClock;
    private readonly int epochCheckTicks;
    private readonly bool usesLeases;
    private readonly LogIndex recoveredEnd;

    public PumpLoop(ReplicaPumpSetup setup, ReplicaInbox inbox, PumpTurns turns, CancellationTokenSource stopping)
    {
        (this.setup, this.inbox, this.stopping) = (setup, inbox, stopping);
        (options, storage) = (setup.Options, setup.Storage);
        epochCheckTicks = setup.Node.ElectionTimeoutTicks;
        usesLeases = setup.Node.Lease is not null;
        leaseClock = new(setup.Time);
        (findLeader, readClock) = (FindLeader, Now);
        Node = new(setup.Node, storage.Recovered, setup.Random);
        recoveredEnd = storage.Recovered.LastEntry.Index;
        storage.ForgetRecoveredEntries();
        Memory = setup.LogBudget.Join(inbox.WakeAgain);
        stateMachine = new(storage.State, setup.Range);
        proposals = new(setup.Time, setup.Load);
        readAhead = new(storage.State, setup.Time);
        reads = new(options.MaxHeldReads, options.RetryAfter, setup.Metrics);
        appliedWaits = new(storage.State, options.MaxHeldReads, setup.Time);
        AwaitedWrites = new(options.MaxOpenProposals, setup.Time, setup.Metrics);
        HeldBack = new(setup, Node, appliedWaits, Memory, readAhead, inbox.WakeAgain);

        // A follower may take minutes to install a large snapshot. On disk, the log can wait for that.
        var patience = (setup.KeepsBacklog ? 10 : 1) * options.SnapshotChunkAttempts * options.SnapshotChunkTimeout;
        var refills = new Refills(setup.Time, patience, options.FinishSnapshots);
        Size = new(setup, stateMachine, turns, stopping.Token);
        backlog = new(setup, Node, refills, Size, inbox.WakeAgain);
        backlogReads = new(setup, Node, backlog, turns, background, stopping.Token);
        compaction = new(setup, Node, Memory, refills, backlog, turns, background, stopping.Token);
        Arrivals = new(setup, Node, inbox, InstallAsync);
        traces = new(setup.Members);
        Keepalive = setup.Load is { } load ? new(setup, load, Node, inbox.Wake, () => stateMachine.RowsRead) : null;
        writer = new(setup, Node, Arrivals, compaction, traces, inbox.WakeAgain, Keepalive);
        Placement = new(setup, Node, Fitness);
        suspicion = new(setup, Node, Fitness);
        KeyLeases = new(setup, Node, stateMachine, inbox, turns, background, stopping.Token);
        Pause = new(setup.Time);
        Split = new(setup.IsChild);
        Clock = new(setup.Time, Node, stateMachine, inbox, turns, new(setup, stateMachine, background, inbox.WakeAgain, stopping.Token));
        Lease = new(Node, storage, readClock, usesLeases && storage.CanBeReadAnywhere);
        stamp = new(setup.Stamps, setup.Sender.OpeningId, storage);
        Probes = new(setup, Node, turns);
        Status = new(setup, Node);
        HistoryFetcher = new(setup, Node, Status, background, stopping.Token);
        CatchUps = new(
            setup, Node, Fitness, Size, Status, backlog.BytesAfter, () => new(Node.LogStart, backlog.MaxBytes, backlog.Fullness));
        refillStreams = new(setup, Node, refills, turns, background, stopping.Token) { CatchUps = CatchUps };

        // Skip at most a third of the election timeout. After a pause of this process, a follower still has the rest to hear its leader.
        Ticks = new(inbox.Wake, Node, epochCheckTicks / 3, Keepalive);
    }

    /// <summary>The core. Only the pump's own turns may change it.</summary>
    public RaftNode Node { get; }

    /// <summary>The replica's part of the silo's memory for entries.</summary>
    public LogBudget.Share Memory { get; }

    public PublishedStatus Status { get; }

    public HistoryFetcher HistoryFetcher { get; }

    public PumpTicks Ticks { get; }

    public PumpKeepalive? Keepalive { get; }

    public HeldBackApply HeldBack { get; }

    public AwaitedWrites AwaitedWrites { get; }

    public RecentWatches WatchesOfOthers { get; } = new();

    public MemberFitness Fitness { get; } = new();

    public LeaderPlacement Placement { get; }

    public LeaderSuspicion Suspicion => suspicion;

    public PublishedLease Lease { get; }

    public ProbedReads Probes { get; }

    public BacklogNeeds? BacklogNeeds => backlog.Needs;

    public LogCompaction Compaction => compaction;

    public StateSize Size { get; }

    public SnapshotArrivals Arrivals { get; }

    public CatchUpSampler CatchUps { get; }

    public KeyLeases KeyLeases { get; }

    public ShardClock Clock { get; }

    public WritePause Pause { get; }

    public SplitGate Split { get; }

    public OpenTransactions Open => stateMachine.Open;

    public LogIndex LastChange => stateMachine.LastChange;

    public LogIndex LastTransaction => stateMachine.LastTransaction;

    /// <inheritdoc cref="KeyValueStateMachine.CreateClosings"/>
    public WriteCommand[] CreateClosings(LogIndex upTo) => stateMachine.CreateClosings(upTo);

    /// <inheritdoc cref="ReplicaPump.WhileTransactionsAreOpen"/>
    public Action? KeepTransactions { get; set; }

    public int OpenProposals => proposals.Count;

    /// <summary>
    /// True while the state may be older than it was before the replica stopped. The log is durable, but what was applied need not be, and
    /// the stored commit index is only a hint. So the replica first applies all entries that it had. If some of them were never committed,
    /// a leader replaces them, and the log ends earlier.
    /// </summary>
    public bool IsRewound => storage.State.Applied < recoveredEnd && storage.State.Applied < Node.LastEntry.Index;

    /// <summary>True until the last write has ended.</summary>
    public bool IsWriting => writer.CurrentWrite is not null;

    private async Task<PumpStop> RunRoundsAsync()
    {
        while (true)
        {
            if (inbox.Wake.IsCompleted)
            {
                // The pumps of a silo share threads. Reads alone never suspend this loop, so it yields when more input is ready.
                await Task.Yield();
            }

            if (!await inbox.Wake)
            {
                return new(PumpStopReason.Requested, "the replica was closed");
            }

            Keepalive?.BeginRound();
            inbox.ResetWake();
            setup.Metrics.Rounds.Add(1);
            if (HeldBack.IsHolding && inbox.RequestCount > 0)
            {
                HeldBack.Release();
                await CarryOutAllAsync();
            }

            await TakeInputsAsync();
            setup.Members.Follow(Node.Configuration);
            setup.Followers?.Follow(Node);
            do
            {
                await CarryOutAllAsync();
            }
            while (reads.Retry(Node, findLeader) || await ServeReadsAsync());

            if (proposals.Count > 0 && HasLeftGroup)
            {
                // A removed replica gets no more entries. So it never learns the outcome of its proposals.
                proposals.ForgetAll();
            }

            appliedWaits.End();
            Lease.Publish();
            Status.Publish();
            Placement.Follow();
            CatchUps.Follow();
            var mayExpire = !Pause.IsOn && Split.State.IsServing;
            KeyLeases.Keep(mayExpire);
            Clock.Keep(mayExpire);
            Size.Keep();
            if (!Open.IsEmpty && Node.Role == RaftRole.Leader)
            {
                // A silent group would not notice the loss of its leader, and its keys would stay held.
                Node.Wake();
                KeepTransactions?.Invoke();
            }

            ExpectTicks();
            refillStreams.Begin();
            backlog.Follow();
            compaction.BeginIfLarge();
            backlogReads.Begin();
            writer.ExpectEnd();
            Keepalive?.EndRound();
        }
    }

    private bool HasLeftGroup => Node.Role != RaftRole.Leader && Node.IsConfigurationCommitted && !Node.Configuration.Contains(Node.Id);

    private ReplicaPlace? FindLeader() => setup.Members.PlaceOf(Node.Leader)?.Seat();

    private MonotonicTime Now() => new((long)((Int128)leaseClock.GetTimestamp() * 1_000_000_000 / leaseClock.TimestampFrequency));

    // Give the node the time before each input that affects a lease. The clock is read after the input has arrived (§6.4.1).
    private void ObserveTime()
    {
        if (usesLeases)
        {
            Node.ObserveTime(Now());
        }
    }

    // A leader checks at every tick whether a lease on keys has expired.
    private void ExpectTicks() => Ticks.Expect(most: Node.Role == RaftRole.Leader && !KeyLeases.IsEmpty ? 0 : suspicion.UneventfulTicks);
}
