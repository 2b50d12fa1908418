using System.Diagnostics;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// The only code that acts for a replica. Each round takes inputs from the bounded inbox, steps the node, and carries out what the node
/// wants: persist, then send, then apply and answer, then advance. What does not depend on a write need not wait for it.
/// </summary>
internal sealed class PumpLoop
{
    private const string WaitedTooLong = "it waited longer here than its caller did";

    // Short, because a handover takes about a round trip. If it still lasts, the next attempt waits in LeaderChange.
    private static readonly TimeSpan RetryAfterHandover = TimeSpan.FromMilliseconds(1);

    private readonly ReplicaPumpSetup setup;
    private readonly ReplicaPumpOptions options;
    private readonly IReplicaStorage storage;
    private readonly ReplicaInbox inbox;
    private readonly CancellationTokenSource stopping;
    private readonly KeyValueStateMachine stateMachine;
    private readonly ReadAhead readAhead;
    private readonly BackgroundWork background = new();
    private readonly PendingProposals proposals = new();
    private readonly WriteTraces traces;
    private readonly PendingReads reads;
    private readonly AppliedWaits appliedWaits;
    private readonly RefillStreams refillStreams;
    private readonly LogCompaction compaction;
    private readonly ReplicaWriter writer;
    private readonly LeaderPlacement placement;
    private readonly LeaderSuspicion suspicion;
    private readonly PublishedStamp stamp;
    private readonly Func<ReplicaPlace?> findLeader;
    private readonly Func<MonotonicTime> readClock;
    private readonly int epochCheckTicks;
    private readonly bool usesLeases;
    private readonly LogIndex recoveredEnd;
    private int ticksSinceEpochCheck;

    public PumpLoop(ReplicaPumpSetup setup, ReplicaInbox inbox, PumpTurns turns, CancellationTokenSource stopping)
    {
        (this.setup, this.inbox, this.stopping) = (setup, inbox, stopping);
        (options, storage) = (setup.Options, setup.Storage);
        epochCheckTicks = setup.Node.ElectionTimeoutTicks;
        usesLeases = setup.Node.Lease is not null;
        (findLeader, readClock) = (FindLeader, Now);
        Node = new(setup.Node, storage.Recovered, setup.Random);
        recoveredEnd = storage.Recovered.LastEntry.Index;
        storage.ForgetRecoveredEntries();
        Memory = setup.LogBudget.Join(inbox.WakeAgain);
        stateMachine = new(storage.State, setup.Range);
        readAhead = new(storage.State, setup.Time);
        reads = new(options.MaxHeldReads, options.RetryAfter, setup.Metrics);
        appliedWaits = new(storage.State, options.MaxHeldReads, setup.Time);
        HeldBack = new(setup, Node, appliedWaits, Memory, inbox.WakeAgain);

        var refills = new Refills(setup.Time, options.SnapshotChunkAttempts * options.SnapshotChunkTimeout, options.FinishSnapshots);
        refillStreams = new(setup, Node, refills, turns, background, stopping.Token);
        compaction = new(setup, Node, Memory, refills, turns, background, stopping.Token);
        Arrivals = new(setup, Node, inbox, InstallAsync);
        traces = new(setup.Members);
        writer = new(setup, Node, Arrivals, compaction, traces, inbox.WakeAgain);
        placement = new(setup, Node);
        suspicion = new(setup, Node);
        KeyLeases = new(setup, Node, stateMachine, inbox, turns, background, stopping.Token);
        Clock = new(setup.Time, Node, stateMachine, inbox, turns);
        Lease = new(Node, storage, readClock, usesLeases && storage.CanBeReadAnywhere);
        stamp = new(setup.Stamps, setup.Sender.OpeningId, storage);
        Probes = new(setup, Node, turns);
        Size = new(storage.State, stateMachine, turns);
        Status = new(setup, Node);

        // Skip at most a third of the election timeout. After a pause of this process, a follower still has the rest to hear its leader.
        Ticks = new(inbox.Wake, Node, epochCheckTicks / 3);
    }

    /// <summary>The core. Only the pump's own turns may change it.</summary>
    public RaftNode Node { get; }

    /// <summary>The replica's part of the silo's memory for entries.</summary>
    public LogBudget.Share Memory { get; }

    public PublishedStatus Status { get; }

    public PumpTicks Ticks { get; }

    public HeldBackApply HeldBack { get; }

    public PublishedLease Lease { get; }

    public ProbedReads Probes { get; }

    public StateSize Size { get; }

    public SnapshotArrivals Arrivals { get; }

    public KeyLeases KeyLeases { get; }

    public ShardClock Clock { get; }

    public int OpenProposals => proposals.Count;

    /// <summary>
    /// True while the state may be older than it was before the replica stopped. The log is durable, but what was applied need not be, and
    /// the stored commit index is only a hint. So the replica first applies all entries that it had. If some of them were never committed,
    /// a leader replaces them, and the log ends earlier.
    /// </summary>
    public bool IsRewound => storage.State.Applied < recoveredEnd && storage.State.Applied < Node.LastEntry.Index;

    /// <summary>True until the last write has ended.</summary>
    public bool IsWriting => writer.CurrentWrite is not null;

    /// <summary>What a message counts in <see cref="Memory"/> while it waits in the inbox.</summary>
    public static long BytesOf(RaftMessage message)
    {
        var bytes = 0L;
        foreach (var entry in (message as AppendRequest)?.Entries ?? [])
        {
            bytes += entry.SizeBytes;
        }

        return bytes;
    }

    /// <summary>
    /// Runs until the pump is stopped, or cannot go on. Then it answers everything that waits, and closes the store. Never throws.
    /// </summary>
    /// <param name="source">Ticks the pump while the node needs ticks. Null: the caller does.</param>
    public async Task<PumpStop> RunAsync(ITickSource? source)
    {
        Ticks.Source = source;
        PumpStop stop;
        try
        {
            await stateMachine.LoadAsync();
            setup.History.BeginAt(storage.State.Applied);
            ExpectTicks();
            compaction.Report();
            stop = await RunRoundsAsync();
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            stop = new(PumpStopReason.Requested, "the replica was closed");
        }
        catch (FencedException exception)
        {
            stop = new(PumpStopReason.Fenced, exception.Message);
        }
        catch (StoreFullException exception)
        {
            stop = new(PumpStopReason.StoreFull, exception.Message);
        }
        catch (StoreUnavailableException exception)
        {
            stop = new(PumpStopReason.StoreUnavailable, exception.Message);
        }
        catch (IOException exception)
        {
            stop = new(PumpStopReason.StoreFailed, exception.Message);
        }
        catch (Exception exception) when (exception.GetBaseException() is OutOfMemoryException)
        {
            PumpLog.OutOfMemory(setup.Logger, setup.Sender.Address, ProcessLimits.HeapBytes >> 20);
            stop = new(PumpStopReason.OutOfMemory, "the process had no memory left");
        }
        catch (Exception exception)
        {
            stop = await ExplainAsync(exception);
        }

        await CloseAsync(stop);
        return stop;
    }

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
            placement.Follow();
            KeyLeases.Keep();
            Clock.Keep();
            ExpectTicks();
            refillStreams.Begin();
            compaction.BeginIfLarge();
            writer.ExpectEnd();
        }
    }

    private async ValueTask TakeInputsAsync()
    {
        var ticks = Ticks.GiveUneventful();
        var takenBytes = 0L;
        while (inbox.TryTakeCompletion(out var completion))
        {
            await ((ITurn)completion).RunAsync();
        }

        for (var i = 0; i < options.MaxWaitingMessages && inbox.TryTakeMessage(out var message); i++)
        {
            TakeMessage(message);
            takenBytes += BytesOf(message);
        }

        if (Ticks.GiveOther())
        {
            ticks++;
            Lease.WakeForReaders();
        }

        Arrivals.RefuseThoseOfFormerLeader();
        if (ticks > 0)
        {
            suspicion.Tick();
            placement.Tick();
        }

        writer.CountTicks(ticks);
        HeldBack.CountTicks(ticks);
        await ConfirmEpochPeriodicallyAsync(ticks);

        for (var i = 0; i < options.MaxRequestsPerRound && !HeldBack.IsHolding && inbox.TryTakeRequest(out var request); i++)
        {
            await TakeRequestAsync(request);
            takenBytes += (request as ProposeRequest)?.WaitingBytes ?? 0;
            if (request is ITurn { EndsRound: true })
            {
                break;
            }
        }

        if (takenBytes > 0)
        {
            // Now the log has them. The round may wait for the store before it ends.
            compaction.Report();
            Memory.Remove(takenBytes);
        }

        if (inbox.RequestCount > 0)
        {
            inbox.WakeAgain();
        }
    }

    private void TakeMessage(RaftMessage message)
    {
        ObserveTime();
        if (message is SnapshotRequest snapshot && !Arrivals.TakeWithoutState(snapshot))
        {
            return;
        }

        Node.Step(message);
        traces.Hear(message);
        HeldBack.Hear(message);
        setup.Heard?.Invoke(message, message switch
        {
            AppendAccepted accepted when Node.Role == RaftRole.Leader && Node.Term == accepted.Term => Node.TermAt(accepted.Match),
            HeartbeatRequest heartbeat => Node.TermAt(heartbeat.Commit),
            AppendRequest append => Node.TermAt(append.Commit),
            _ => null,
        });
    }

    // A leader that neither writes nor reads would otherwise never learn that a later activation has taken its place.
    private ValueTask ConfirmEpochPeriodicallyAsync(int ticks)
    {
        ticksSinceEpochCheck += ticks;
        if (ticksSinceEpochCheck < epochCheckTicks)
        {
            return ValueTask.CompletedTask;
        }

        ticksSinceEpochCheck = 0;
        return storage.ConfirmEpochAsync();
    }

    private async ValueTask TakeRequestAsync(PumpRequest request)
    {
        switch (request)
        {
            case LinearizableRead late when IsGivenUp(late):
                setup.Metrics.RequestsRefused.Add(1);
                late.Refuse(new(RejectionReason.Overloaded, WaitedTooLong) { RetryAfter = options.RetryAfter });
                break;
            case ProposeRequest propose:
                Propose(propose);
                break;
            case LinearizableRead read when options.UnsafeReadsWithoutReadIndex:
                await read.ServeAsync(storage.State);
                break;
            case LinearizableRead read when usesLeases && Node.LeaseHolds(Now()):
                Node.Wake();
                reads.BeginUnderLease(Node, read);
                break;
            case LinearizableRead read:
                reads.Begin(Node, read, findLeader);
                break;
            case AppliedWait wait:
                appliedWaits.Add(wait);
                break;
            case ITurn turn:
                await turn.RunAsync();
                break;
            default:
                throw new UnreachableException();
        }
    }

    // Work that nobody waits for any more would only delay the requests behind it.
    private bool IsGivenUp(PumpRequest request) => request.GivenUpAt is { } at && setup.Time.GetTimestamp() >= at;

    private void Propose(ProposeRequest request)
    {
        // A replica that has lost the leadership must answer "not leader", even if it has many open proposals. Some of these may stay open
        // forever.
        var isFull = Node.Role == RaftRole.Leader && proposals.Count >= options.MaxOpenProposals;
        var refusal = IsGivenUp(request) ? Overloaded(WaitedTooLong)
            : isFull ? Overloaded($"the fate of {proposals.Count} writes is open")
            : TryPropose(request);
        if (refusal is not null)
        {
            request.Complete(new(refusal));
        }
    }

    private Rejected? TryPropose(ProposeRequest request)
    {
        var result = request.ProposeTo(Node);
        if (result.Refusal == ProposalRefusal.None)
        {
            request.ProposedAs = result.Id;
            proposals.Add(request);
            traces.Add(result.Id, request.Trace, Node.Configuration);
        }

        return result.Refusal switch
        {
            ProposalRefusal.None => null,
            ProposalRefusal.Overloaded => Overloaded("too many bytes of writes are not yet committed"),
            ProposalRefusal.TransferInProgress =>
                new(RejectionReason.Overloaded, "the leadership is being handed over") { RetryAfter = RetryAfterHandover },
            ProposalRefusal.TermNotCommitted => new(RejectionReason.NotReady, "the new leader has not committed yet"),
            ProposalRefusal.ConfigurationInProgress =>
                new(RejectionReason.PreconditionFailed, "another change of the membership is under way"),
            ProposalRefusal.NotCaughtUp => new(RejectionReason.PreconditionFailed, result.Detail!),
            ProposalRefusal.ConfigurationInvalid => new(RejectionReason.InvalidArgument, result.Detail!),
            _ => Rejected.By(RejectionReason.NotLeader, "this replica does not lead", FindLeader()),
        };
    }

    private Rejected Overloaded(string detail)
    {
        setup.Metrics.RequestsRefused.Add(1);
        return new(RejectionReason.Overloaded, detail) { RetryAfter = options.RetryAfter };
    }

    private async ValueTask CarryOutAllAsync()
    {
        ObserveTime();
        await writer.EndUnlessInBackgroundAsync();
        Probes.Begin();
        var applies = HeldBack.Decide();
        while (Node.TryGetReady(applies, out var ready))
        {
            await CarryOutAsync(ready);
            await writer.EndUnlessInBackgroundAsync();
        }

        HeldBack.Publish(applies);
    }

    private async ValueTask CarryOutAsync(Ready ready)
    {
        // Probes must not confirm an earlier term once anything of this one is written or sent.
        stamp.Publish(Node.Term);

        // Revoke the published lease before a message leaves that may end it, or that announces a later commit.
        Lease.Publish();

        // 1. Begin the write, and send the messages that need not wait for it.
        await writer.BeginAsync(ready);
        readAhead.Begin(ready.Write?.Entries ?? []);

        // 2. When the write is durable, send the others. If it goes on in the background, a later call of this method does that.
        await writer.EndUnlessInBackgroundAsync();
        if (!IsWriting && ready.EntriesToApply.Count > 0 && (ready.Write?.MessagesWhenDurable ?? ready.Messages).Count > 0)
        {
            // The messages leave on this thread, and the leader waits for them: they must not wait until everything is applied.
            await Task.Yield();
        }

        // 3. Apply and answer.
        if (ready.Write?.Snapshot is { } installed)
        {
            await stateMachine.LoadAsync();
            proposals.ForgetUpTo(installed.LastIncluded.Index);
            setup.History.BeginAt(storage.State.Applied);
            PumpLog.SnapshotInstalled(setup.Logger, setup.Sender.Address, installed.LastIncluded);
        }

        if (ready.EntriesToApply.Count > 0)
        {
            RequirePayloads(ready.EntriesToApply);
            traces.BeginApply(ready.EntriesToApply);
            await readAhead.WaitAsync(ready.EntriesToApply);
            Answer(ready.EntriesToApply, await stateMachine.ApplyAsync(ready.EntriesToApply));
        }

        reads.Take(ready, findLeader);
        await ServeReadsAsync();

        // 4. Advance.
        Node.Advance();
        if (ready.SnapshotsToSend.Count > 0)
        {
            refillStreams.Begin(ready.SnapshotsToSend);
        }
    }

    // A witness applies nothing: its applied index moves over entries of which it has only the ids.
    private void RequirePayloads(IReadOnlyList<LogEntry> entries)
    {
        var isFull = Node.Configuration.Contains(Node.Id) && !Node.Configuration.IsWitness(Node.Id);
        Invariant.Require(
            !isFull || entries.All(static entry => entry.Kind != EntryKind.WithheldCommand), "only a witness is told ids without payloads");
    }

    private void Answer(IReadOnlyList<LogEntry> entries, ApplyResult[] results)
    {
        setup.History.Add(stateMachine.Changes, entries[^1].Index);
        stateMachine.ForgetChanges();
        for (var i = 0; i < results.Length; i++)
        {
            proposals.Settle(entries[i], results[i]);
        }

        setup.Metrics.EntriesApplied.Add(results.Length);
        if (stateMachine.HasRenewedLeases)
        {
            // A follower's clock of the lease starts when it applies the renewal. So announce the commit now, not with the next heartbeat.
            Node.TellCommit();
        }

        Lease.Publish();
    }

    private async ValueTask InstallAsync(SnapshotRequest request)
    {
        await writer.EndAsync();
        if (request.Term < Node.Term)
        {
            Node.TakeCommitted(request.Snapshot);
        }
        else
        {
            Node.Step(request);
        }

        await CarryOutAllAsync();
    }

    private ValueTask<bool> ServeReadsAsync() => reads.ServeAsync(storage, Node, readClock, findLeader);

    private bool HasLeftGroup => Node.Role != RaftRole.Leader && Node.IsConfigurationCommitted && !Node.Configuration.Contains(Node.Id);

    private ReplicaPlace? FindLeader() => setup.Members.PlaceOf(Node.Leader)?.Seat();

    private MonotonicTime Now() => new((long)((Int128)setup.Time.GetTimestamp() * 1_000_000_000 / setup.Time.TimestampFrequency));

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

    // A violated invariant, an unknown format, or a bug: this replica must not go on. But if a newer activation has fenced this one, its
    // outdated view is the cause, and there is no reason for an alarm.
    private async ValueTask<PumpStop> ExplainAsync(Exception exception)
    {
        try
        {
            await storage.ConfirmEpochAsync();
        }
        catch (FencedException fenced)
        {
            return new(PumpStopReason.Fenced, fenced.Message);
        }
        catch (StoreUnavailableException unavailable)
        {
            // Nobody can tell now whether this replica is wrong, or its successor. If it is this one, its next opening fails again.
            PumpLog.Unexplained(setup.Logger, setup.Sender.Address, exception);
            return new(PumpStopReason.StoreUnavailable, unavailable.Message);
        }
        catch (Exception)
        {
            // The store cannot tell. The first exception counts.
        }

        PumpLog.Broken(setup.Logger, setup.Sender.Address, exception);
        return new(PumpStopReason.Broken, exception.Message);
    }

    private async Task CloseAsync(PumpStop stop)
    {
        setup.Metrics.Stops.Add(1, new KeyValuePair<string, object?>("reason", stop.Reason.ToString()));
        PumpLog.Stopped(setup.Logger, setup.Sender.Address, stop.Reason, stop.Detail);
        Lease.Revoke();
        stamp.Revoke();
        inbox.Close();
        Ticks.Dispose();
        KeyLeases.Dispose();
        Clock.Dispose();
        stopping.Cancel();
        await background.WhenAllAsync();
        if (writer.CurrentWrite is { } write)
        {
            // The next opening finds out what became of it.
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        while (inbox.TryTakeRequest(out var request) || inbox.TryTakeCompletion(out request))
        {
            request.Abandon(stop);
        }

        Arrivals.AbandonAll(stop);
        proposals.AbandonAll(stop);
        reads.AbandonAll(stop);
        appliedWaits.AbandonAll(stop);
        setup.History.Close();
        Status.Close();
        placement.Close();
        compaction.GiveBackBudget();
        Memory.Dispose();
        await storage.DisposeAsync();
    }
}
