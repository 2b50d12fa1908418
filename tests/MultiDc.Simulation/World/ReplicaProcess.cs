using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Simulation;

/// <summary>
/// One activation of a replica in one process: opens the store, runs the real pump over it, ticks it by its machine's clock, and answers
/// what the network brings. It ends by itself when its pump does, or is killed, after which nothing of it runs.
/// </summary>
internal sealed class ReplicaProcess : IOccurrence, ITickSource
{
    private readonly SimulatedWorld world;
    private readonly SimulatedStore store;
    private readonly ProcessScheduler scheduler;
    private readonly Dictionary<int, ulong> epochsHeard = [];
    private readonly ulong randomName;
    private Action? tick;
    private bool stopHandled;

    public ReplicaProcess(SimulatedWorld world, SimulatedReplica replica, ulong number)
    {
        this.world = world;
        Replica = replica;
        Number = number;
        randomName = number;
        store = new(replica.Disk);
        scheduler = new(world.Events, world.Random.Branch(1_000_000 + number), world.Plan.Turns, world.Violations, AfterTurn);
        Seated = world.Seats is { } seats ? new(seats, this, store) : null;
    }

    public SimulatedReplica Replica { get; }

    /// <summary>Counts the activations of a run.</summary>
    public ulong Number { get; }

    /// <summary>Null until the store is open.</summary>
    public ReplicaPump? Pump { get; private set; }

    public SimulatedStorage? Storage { get; private set; }

    /// <summary>What it does besides if replicas move; null: they do not.</summary>
    public SeatedReplica? Seated { get; }

    /// <summary>Each process is a silo of its own here. So a probe may reach a zombie instead of its successor, or the reverse.</summary>
    public LocalStamps Stamps { get; } = new();

    public bool IsPaused { get; private set; }

    public bool IsEnded { get; private set; }

    /// <summary>What the checks saw of it last.</summary>
    public ReplicaSighting Sighting { get; } = new();

    /// <summary>Ticks that a fault takes away from it, as when the tick thread is starved.</summary>
    public bool IsStarvedOfTicks { get; set; }

    public void Start()
    {
        world.Digest.Add(DigestTag.Process, (ulong)Replica.Number, Number);
        Run(ActivateAsync);
        world.Events.After(world.Random.Between(TimeSpan.Zero, world.Plan.Tick), this);
    }

    /// <summary>The pump takes ticks from now on, at its machine's next, until it falls silent.</summary>
    public IDisposable Register(Action onTick)
    {
        tick = onTick;
        return new TickRegistration(this);
    }

    public void Unregister()
    {
        tick = null;
        world.RareEvents.HitIf(!IsEnded, RareEvent.FellSilent);
    }

    /// <summary>A tick of its machine.</summary>
    public void Happen()
    {
        if (IsEnded)
        {
            return;
        }

        if (!IsPaused && !IsStarvedOfTicks)
        {
            tick?.Invoke();
        }

        world.Events.After(Replica.Clock.TrueTimeOf(world.Plan.Tick), this);
    }

    public void Pause()
    {
        IsPaused = true;
        scheduler.Pause();
    }

    public void Resume()
    {
        IsPaused = false;
        scheduler.Resume();
    }

    /// <summary>It ends at once, in the middle of whatever it was doing.</summary>
    public void Kill()
    {
        IsEnded = true;
        Pump = null;
        scheduler.End();
    }

    /// <summary>It is asked to end, and does in its own time.</summary>
    public void Close()
    {
        if (Pump is { } pump)
        {
            Run(() => pump.DisposeAsync().AsTask());
        }
        else
        {
            Kill();
        }
    }

    /// <summary>Ends the pump, and not the process.</summary>
    public async Task StopPumpAsync()
    {
        stopHandled = true;
        await Pump!.DisposeAsync();
    }

    /// <summary>Runs something in this process, on its own turn.</summary>
    public void Run(Func<Task> work) =>
        _ = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler);

    /// <summary>Asks the pump for something in this process, and calls back there.</summary>
    public void Ask<T>(Func<ReplicaPump, Task<T>> ask, Action<T> then)
    {
        var pump = Pump!;
        Run(async () => then(await ask(pump)));
    }

    /// <summary>What a replica's grain does with a frame before its pump sees it: strangers and zombies are turned away.</summary>
    public void Deliver(RaftFrame frame)
    {
        if (Pump is not { } pump)
        {
            return;
        }

        if (Seated is { } seated)
        {
            seated.Take(frame.Frame);
            return;
        }

        if (IsStranger(frame.From, frame.Frame))
        {
            return;
        }

        pump.LearnOpening(frame.From.Id, frame.Frame);
        foreach (var message in frame.Messages)
        {
            if (message.From == frame.From.Id && message.To == Replica.Id && !pump.TryDeliver(message))
            {
                world.RareEvents.Hit(RareEvent.InboxFull);
            }
        }

        world.Checks.HandedIn(this);
    }

    public void Deliver(ChunkParcel parcel)
    {
        if (Pump is null || IsStranger(parcel.From, parcel.Chunk.Frame))
        {
            return;
        }

        var request = (SnapshotRequest)FrameMessages.Decode(parcel.Chunk.Frame.Messages).Single();
        Ask(pump => pump.TakeChunkAsync(request, parcel.Chunk), reply =>
        {
            world.RareEvents.HitIf(!reply.Accepted, RareEvent.SnapshotChunkRefused);
            world.Network.Send(Replica.Number, parcel.From.Number, new ChunkReplyParcel(parcel, reply));
        });
    }

    /// <summary>What a replica's grain does with a client's request.</summary>
    public void Serve(RequestParcel request)
    {
        if (Pump is null)
        {
            var detail = $"replica {Replica} is founding";
            request.Reply(new(new Rejected(RejectionReason.NotReady, detail), null, new ReadRejected(RejectionReason.NotReady, detail)));
            return;
        }

        if (request is { IsForFollower: true, Command: WriteCommand awaited })
        {
            var question = new WriteRequest(awaited.Session, awaited.Sequence, AwaitOutcomeOperation.Instance, TimeSpan.FromSeconds(1));
            Ask(pump => pump.AwaitedWrites.WaitAsync([question]), results => request.Reply(new(results[0], null, null)));
            return;
        }

        if (request.Command is { } command)
        {
            Ask(pump => ProposeAsync(pump, command, request.AwaitedIn), applied =>
            {
                world.RareEvents.HitIf(applied.Result is Unknown { Detail: "the session has already made later writes" }, RareEvent.LateCopyMetSession);
                request.Reply(new(applied.Result, applied.Session, null));
            });
            return;
        }

        // Under a lease, the pump reads first and then discards what it should not have read. So only the answer is checked.
        LogIndex applied = default;
        Ask(
            pump => pump.ReadAsync<ReadResult>(
                async state =>
                {
                    applied = state.Applied;
                    return new ReadServed(await KeyValueReader.GetAsync(state, request.Key));
                },
                static rejected => rejected,
                allowsFollower: request.IsForFollower),
            result =>
            {
                if (result is ReadServed)
                {
                    world.Checks.Reads.Serving(this, applied, request.MustSee);
                    world.RareEvents.HitIf(request.IsForFollower && Pump?.Node.Role == RaftRole.Follower, RareEvent.FollowerServedRead);
                }

                request.Reply(new(null, null, result));
            });
    }

    /// <summary>
    /// What a replica's grain tells a watcher that does not wait; null: nothing now. In place of <see cref="ReplicaWatches"/>, whose waits
    /// end on threads of the pool.
    /// </summary>
    public WatchReply? Watch(WatchFilter filter, Revision? after, int pageBytes)
    {
        if (Pump is not { } pump || pump.DescribeWhyNoWatch() is not null || after?.Value > pump.History.UpTo.Value)
        {
            return null;
        }

        if (after is not { } revision)
        {
            return new([], pump.History.UpTo, null, null);
        }

        var page = pump.History.Read(filter, revision, pageBytes);
        world.RareEvents.HitIf(page.MayBeFetched, RareEvent.WatchMetFetch);
        return page.MayBeFetched ? null : new(page.Revisions, page.UpTo, page.CompactedTo, null);
    }

    /// <summary>What a replica's grain answers to a request for watch history.</summary>
    public OlderChanges? GetOlderChanges(SimulatedReplica from, OlderChangesRequest request) =>
        Pump is null || IsStranger(from, request.Frame) ? null : Pump.HistoryFetcher.Answer(request);

    /// <summary>Counts the answers that arrive after the history has moved on.</summary>
    public void NoteHistoryAnswer(OlderChangesRequest request, OlderChanges? changes) =>
        world.RareEvents.HitIf(changes?.Page is not null && Pump?.History.CompactedTo != request.UpTo, RareEvent.HistoryPageOutdated);

    /// <summary>Says something to another replica, beside Raft.</summary>
    public void Tell(SimulatedReplica to, Parcel parcel) => world.Network.Send(Replica.Number, to.Number, parcel);

    public override string ToString() => $"{Replica}#{Storage?.Epoch.Value ?? 0}";

    private Task<ApplyResult> ProposeAsync(ReplicaPump pump, KeyValueCommand command, DatacenterId? awaitedIn)
    {
        // In the recorded seeds, retries append.
        var write = world.Plan.Seed > RunPlan.LastSeedOfTests ? command as WriteCommand : null;
        var result = pump.ProposeAsync(KeyValueCommandCodec.Encode(command), command: write);
        if (awaitedIn is { } datacenter)
        {
            pump.OfferCommitTo(datacenter);
        }

        return result;
    }

    private Task<ImmutableArray<RemainingLease>> AskAboutLeasesAsync(ReplicaPlace place, CancellationToken stop)
    {
        // As in the grain. Runs no continuation by itself: the pump's goes back to the pump's scheduler.
        var answer = new TaskCompletionSource<ImmutableArray<RemainingLease>>();
        var other = world.ReplicaAt(place);
        Tell(other, new LeaseQuestion(this, other, answer));
        world.Events.After(TimeSpan.FromSeconds(2), () => answer.TrySetException(new TimeoutException("no answer about leases")));
        return answer.Task.WaitAsync(stop);
    }

    private bool IsStranger(SimulatedReplica from, ReplicaFrame frame)
    {
        var isStranger = Seated?.IsStranger(frame) ?? frame.StoreId != from.HomeStore || (epochsHeard.TryGetValue(from.Number, out var epoch) && frame.Epoch < epoch);
        if (isStranger)
        {
            world.RareEvents.Hit(RareEvent.StrangerTurnedAway);
            return true;
        }

        epochsHeard[from.Number] = frame.Epoch;
        return false;
    }

    private async Task ActivateAsync()
    {
        try
        {
            if (await (Seated?.OpenAsync() ?? OpenAsync()) is not { } opening)
            {
                End();
                return;
            }

            Storage = opening;
            opening.Process = this;
            world.Conversation.Tell($"{this} opens at {opening.Recovered.HardState} with {opening.Recovered.Entries.Count} entries after {opening.Recovered.Snapshot.LastIncluded}");
            world.Checks.Memory.Opened(this, Presentation.Of(store.Identity.StoreId, opening.Epoch, Guid.Empty, opening.Recovered));
            if (Seated is not null && !await Seated.JoinAsync())
            {
                End();
                return;
            }

            // Some processes answer no probes, like those with a PostgreSQL store.
            var hasProbes = world.Plan.HasProbes && !world.Random.Branch(3_000_000 + randomName).OneIn(8);
            var sender = Seated?.Sender ?? new(Replica.Address, store.Identity.StoreId, opening.Epoch, Guid.NewGuid());
            Pump = new(new()
            {
                Sender = sender with { AnswersProbes = hasProbes && opening.CanBeReadAnywhere },
                Stamps = hasProbes ? Stamps : null,
                Probes = hasProbes ? new(new ProcessProbeCalls(world, this), scheduler, Replica.Clock, world.Metrics, world.Logger) : null,
                Members = Seated?.Members ?? world.Members,
                Range = HashRange.Full,
                Node = world.Plan.Node with { Id = Replica.Id, Probes = world.Probes },
                Options = world.Plan.Pump,
                Storage = opening,
                Transport = new ProcessTransport(world, this),
                Random = world.Random.Branch(2_000_000 + randomName),
                Time = Replica.Clock,
                Metrics = world.Metrics,
                Logger = world.Logger,
                BacklogBudget = new(world.Plan.Backlog?.DrawBudget(world.Random.Branch(4_000_000 + randomName)) ?? 0),
                BacklogWindow = new(world.Plan.Backlog?.WindowBytes ?? long.MaxValue),
                RefillBudget = new(8 * world.Plan.Pump.CompactAfterBytes, world.Metrics),
                RefillRate = new(long.MaxValue, Replica.Clock, world.Metrics),
                Heard = (message, termAtMatch) =>
                {
                    world.Checks.Memory.Heard(Replica, message, termAtMatch);
                    Seated?.Hear(message, termAtMatch);
                },
                History = new(new() { MaxBytes = world.Plan.Coordination?.HistoryBytes ?? new ChangeHistoryOptions().MaxBytes }),
                HistoryCalls = world.Plan.FetchesHistory ? new ProcessHistoryCalls(world, this) : null,
                AskAboutLeases = AskAboutLeasesAsync,
            });
            Pump.Start(scheduler, this);
            if (Seated is not null)
            {
                await Seated.RunAsync(Pump);
                End();
            }
        }
        catch (StoreCorruptedException exception)
        {
            world.RareEvents.Hit(RareEvent.CorruptedStoreRefused);
            world.Conversation.Tell($"{Replica} is refused: {exception.Message}");
            Replica.IsLost = true;
            End();
        }
        catch (Exception exception) when (exception is IOException or FencedException)
        {
            world.Conversation.Tell($"{Replica} does not open: {exception.Message}");
            End();
        }
        catch (Exception exception) when (exception is not SafetyViolationException)
        {
            // It would stay stopped until somebody looks at it.
            world.Violations.Report("Openings", $"{Replica} does not open: {exception}");
        }
    }

    private async Task<SimulatedStorage?> OpenAsync()
    {
        // A store that is not the replica's home founds nothing: whoever forgot its vote must never vote again.
        var isHome = Replica.HomeStore == store.Identity.StoreId;
        var opening = await store.OpenAsync(Replica.StoreName, isHome ? Replica.Founding : null);
        if (opening is null)
        {
            world.RareEvents.Hit(RareEvent.WipedReplicaRefused);
            world.Conversation.Tell($"{Replica} is refused: nothing of it is on this disk");
        }

        return (SimulatedStorage?)opening;
    }

    private void AfterTurn()
    {
        if (Pump is null || IsEnded)
        {
            return;
        }

        if (!Pump.Completion.IsCompleted)
        {
            world.Checks.Observe(this);
            world.Checks.Histories.Observe(this);
        }
        else if (!stopHandled)
        {
            stopHandled = true;
            TakeStop(Pump.Completion.Result);
        }
    }

    private void TakeStop(PumpStop stop)
    {
        world.Conversation.Tell($"{this} has stopped: {stop.Reason}: {stop.Detail}");
        world.Digest.Add(DigestTag.Process, (ulong)Replica.Number, (ulong)stop.Reason + 100);
        switch (stop.Reason)
        {
            case PumpStopReason.Broken:
                world.Violations.Report("Invariant", $"{this} broke: {stop.Detail}");
                break;
            case PumpStopReason.Requested:
                // A store that is closed in good order keeps what was applied.
                store.Close();
                break;
            case PumpStopReason.Fenced:
                world.RareEvents.Hit(RareEvent.ZombieFenced);
                break;
            case PumpStopReason.StoreFull:
                world.RareEvents.Hit(RareEvent.StoppedByFullDisk);
                break;
            case PumpStopReason.StoreFailed:
                world.RareEvents.Hit(RareEvent.StoppedByFailedFlush);
                break;
        }

        End();
    }

    private void End()
    {
        Kill();
        world.Ended(this);
    }
}

/// <summary>Ends the ticks of a pump.</summary>
internal sealed class TickRegistration(ReplicaProcess process) : IDisposable
{
    public void Dispose() => process.Unregister();
}

/// <summary>What the checks saw of an activation when they looked last.</summary>
internal sealed class ReplicaSighting
{
    public RaftRole Role { get; set; }

    public Term Term { get; set; }

    /// <summary>The greatest term of its messages, if it answers probes.</summary>
    public Term TermSaid { get; set; }

    public LogIndex Commit { get; set; }

    /// <summary>Up to here its entries were compared with what is committed.</summary>
    public ulong ComparedTo { get; set; }

    public bool WasSeen { get; set; }

    /// <summary>The revision after which its watch history began.</summary>
    public Revision HistoryAfter { get; set; }

    /// <summary>Up to where each follower's log was known, and in which term and configuration.</summary>
    public SortedDictionary<ReplicaId, LogIndex> Matches { get; } = [];

    public (Term Term, LogIndex Configuration) MatchesIn { get; set; }
}
