using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Simulation.Transactions;

/// <summary>One life of a replica: the product's pump and transactions, on a scheduler of their own. Nothing runs after a kill.</summary>
internal sealed partial class ShardProcess : IOccurrence, ITickSource, IRaftTransport
{
    private static readonly TimeSpan PeerPatience = TimeSpan.FromSeconds(1);

    private readonly ShardWorld world;
    private readonly ProcessScheduler scheduler;
    private ReplicaPump? pump;
    private ShardTransactions? transactions;
    private StateFreshness? freshness;
    private Action? tick;
    private bool isKilled;

    public ShardProcess(ShardWorld world, ShardReplica replica)
    {
        (this.world, Replica) = (world, replica);
        Router = new(world, replica.Endpoint);
        scheduler = new(world.Events, world.Random, world.Plan.Turns, world.Violations, AfterTurn);
        Run(OpenAsync);
        world.Events.After(world.Random.Between(TimeSpan.Zero, TransactionRunPlan.Tick), this);
    }

    public ShardReplica Replica { get; }

    public SimulatedRouter Router { get; }

    public bool IsOpen => pump is not null;

    public bool IsLeader => pump is { Status.Role: RaftRole.Leader };

    public ReplicaPump Pump => pump!;

    public ShardTransactions Transactions => transactions!;

    public void Run(Func<Task> work) =>
        _ = Task.Factory.StartNew(() => world.WatchAsync(work), CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler);

    public Task<OpenSessionReply> OpenSessionAsync(TimeSpan timeout) => transactions!.OpenSessionAsync(timeout);

    public Task<WriteResult> WriteAsync(WriteCommand write, bool isAlone, TimeSpan timeout) => transactions!.WriteAsync(
        write with { ClockMilliseconds = KeyExpiry.IsUsedBy(write.Operation.Content) ? 0 : null }, isAlone, timeout);

    /// <summary>Writes, and lets the follower in the client's datacenter commit the entry.</summary>
    public Task<WriteResult> WriteAndOfferAsync(WriteCommand write, DatacenterId awaitedIn, TimeSpan timeout)
    {
        var result = WriteAsync(write, isAlone: false, timeout);
        Pump.OfferCommitTo(awaitedIn);
        return result;
    }

    public async Task<WriteResult> AwaitOutcomeAsync(WriteCommand write, TimeSpan timeout) =>
        (await Pump.AwaitedWrites.WaitAsync([new(write.Session, write.Sequence, AwaitOutcomeOperation.Instance, timeout)]))[0];

    public void Pause() => scheduler.Pause();

    public void Resume() => scheduler.Resume();

    public void Kill()
    {
        isKilled = true;
        scheduler.End();
    }

    public IDisposable Register(Action onTick)
    {
        tick = onTick;
        return new Ticks(this);
    }

    /// <summary>A tick of its machine.</summary>
    public void Happen()
    {
        if (!isKilled)
        {
            tick?.Invoke();
            world.Events.After(Replica.Clock.TrueTimeOf(TransactionRunPlan.Tick), this);
        }
    }

    public void Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages)
    {
        foreach (var message in messages)
        {
            var to = PeerWith(message.To);
            var parcel = new RaftParcel(to, message);
            if (message is AppendAccepted && world.AcknowledgementDelay > TimeSpan.Zero && !world.Network.IsCalm)
            {
                world.Events.After(world.AcknowledgementDelay, () => world.Network.Send(Replica.Endpoint, to.Endpoint, parcel));
            }
            else
            {
                world.Network.Send(Replica.Endpoint, to.Endpoint, parcel);
            }
        }
    }

    public async Task<SnapshotChunkReply> SendChunkAsync(ReplicaSender sender, ReplicaId to, SnapshotChunk chunk, TimeSpan timeout)
    {
        var request = (SnapshotRequest)FrameMessages.Decode(chunk.Frame.Messages).Single();
        return await CallPeerAsync(PeerWith(to), "a chunk", peer => peer.TakeChunkAsync(request, chunk), timeout);
    }

    private ShardReplica PeerWith(ReplicaId id) => world.ReplicaAt(Replica.Shard, Array.IndexOf(Ids, id));

    private static ReplicaId[] Ids { get; } = Array.ConvertAll(ShardWorld.Places, static place => GroupMembers.IdOf(place));

    private async Task<T> CallPeerAsync<T>(ShardReplica peer, string what, Func<ReplicaPump, Task<T>> ask, TimeSpan timeout) =>
        await world.CallAsync(Replica.Endpoint, peer, what, async other => new StrongBox<T>(await ask(other.Pump)), timeout) is { } answer
            ? answer.Value!
            : throw new TimeoutException($"no answer to {what}");

    private Task<ImmutableArray<RemainingLease>> AskAboutLeasesAsync(ReplicaPlace place, CancellationToken stop) => CallPeerAsync(
        world.ReplicaAt(Replica.Shard, place), "a question about leases", static peer => peer.GetRemainingLeasesAsync(), PeerPatience);

    private async Task<LogIndex?> AskLeaderAsync(CancellationToken stop) => Pump.Status.Leader is { } leader
        ? await CallPeerAsync(world.ReplicaAt(Replica.Shard, leader), "a read index", static it => it.TellReadIndexAsync(), PeerPatience)
        : null;

    private async Task OpenAsync()
    {
        var (plan, members, store) = (world.Plan, new GroupMembers(ShardWorld.Places), new SimulatedStore(Replica.Disk));
        var storage = (await store.OpenAsync(new($"{Replica}"), new(members.Configuration)))!;
        var (group, number) = world.Locate(Replica.Shard);
        storage = group.FirstIndex > 0 ? (await FirstSnapshot.InstallAsync(store, storage, new(group.FirstIndex)))! : storage;
        pump = new(new()
        {
            Sender = new(new(group.ShardAt(number), Replica.Datacenter), store.Identity.StoreId, storage.Epoch, Guid.Empty),
            Members = members,
            Range = group.RangeOf(number),
            IsChild = !group.Ancestors.IsEmpty,
            Node = plan.Node with { Id = Replica.Id },
            Options = plan.Pump,
            Storage = storage,
            Transport = this,
            Random = world.Random,
            Time = Replica.Clock,
            Metrics = world.Metrics,
            Logger = world.Logger,
            RefillBudget = new(1024 * 1024, world.Metrics),
            RefillRate = new(long.MaxValue, Replica.Clock, world.Metrics),
            AskAboutLeases = AskAboutLeasesAsync,
        });
        transactions = new(
            new(number, pump, Router, new(plan.BudgetBytes), Replica.Clock, world.Random.NextFraction, world.Metrics)
            {
                AwaitProposal = static async (proposing, timeout, time) =>
                    await new TimeLimit(time, timeout).WaitAsync(proposing, timeout) ? await proposing : throw new TimeoutException(),
                OnWait = request => world.Counts.Hit(request switch
                {
                    WaitingRequest.Write => TransactionEvent.WriteWaited,
                    WaitingRequest.Batch => TransactionEvent.BatchQueued,
                    WaitingRequest.Get => TransactionEvent.GetWaited,
                    _ => TransactionEvent.ScanWaited,
                }),
            });

        // The pump's own task would end a WaitAsync on the thread pool.
        freshness = new(AskLeaderAsync, async index => await Pump.WaitUntilAppliedAsync(index, 2 * PeerPatience), Replica.Clock);
        pump.Start(scheduler, this);
        var rows = ((SimulatedStorage)storage).Image.State;
        world.Counts.HitIf(
            rows.LowerBound(StateRows.FirstIntent.Span) < rows.LowerBound(StateRows.AfterDecisions.Span),
            TransactionEvent.RestartWithOpenTransactions);
    }

    private void AfterTurn()
    {
        if (!isKilled && pump is { Completion.IsCompleted: true })
        {
            world.Violations.Report("Invariant", $"{Replica} has stopped: {pump.Completion.Result}");
        }
    }

    private sealed class Ticks(ShardProcess process) : IDisposable
    {
        public void Dispose()
        {
            process.tick = null;
            process.world.Counts.Hit(TransactionEvent.FellSilent);
        }
    }

    private sealed class RaftParcel(ShardReplica to, RaftMessage message) : Parcel
    {
        public override ulong Fingerprint => message.Term.Value;

        public override void Arrive() => to.Process?.pump?.TryDeliver(message);

        public override string Describe() => MessageText.Of(message);
    }
}
