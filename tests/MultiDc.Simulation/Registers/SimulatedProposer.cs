using MultiDc.Raft.Paxos;
using MultiDc.Ring;
using MultiDc.Server.Registers;

namespace MultiDc.Simulation.Registers;

/// <summary>A silo's process with the product's <see cref="Proposer"/>. It shows every accept that leaves it to the checks.</summary>
internal sealed class SimulatedProposer : IAcceptorLinks, IDisposable
{
    private static readonly TurnShape Turns = new(TimeSpan.FromMicroseconds(100), 0, default, ShufflesTasks: true);

    private readonly RegisterWorld world;
    private readonly List<Action> crashHandlers = [];
    private readonly Queue<Action> inbox = [];

    // By key: the prepare whose accept is still to come, and the greatest accepted ballot among its promises.
    private readonly (Prepare? Prepare, Ballot Found)[] prepared = new (Prepare?, Ballot)[2];
    private (byte[] Bytes, AcceptorRequest Request)? lastSent;
    private long number;

    public SimulatedProposer(RegisterWorld world, int datacenter)
    {
        (this.world, Datacenter, Ring, Clock) = (world, datacenter, world.Ring, new(world.Events, 0));
        Clock.JumpWallClock(
            world.Plan.HasStoppedClocks ? TimeSpan.FromDays(-30_000) : world.Random.Between(default, world.Plan.MaxClockSkew));
        (Scheduler, Proposer) = Start(keepsNumber: false);
    }

    public int Datacenter { get; }

    public ReplicaClock Clock { get; }

    public RingSnapshot Ring { get; set; }

    public ProcessScheduler Scheduler { get; private set; }

    public Proposer Proposer { get; private set; }

    /// <summary>By datacenter: true if calls to it get no answer.</summary>
    public bool[] IsCutFrom { get; } = new bool[RegisterPlan.Datacenters];

    /// <summary>Runs a client's call in this process.</summary>
    /// <param name="call">The call.</param>
    /// <param name="answered">Gets the result, or null if the process crashes first.</param>
    public void Serve<T>(Func<Proposer, KeyspaceDescriptor, Task<T>> call, Action<T?> answered)
        where T : class
    {
        Action crashed = () => answered(null);
        crashHandlers.Add(crashed);
        _ = Task.Factory.StartNew(
            async () =>
            {
                var task = call(Proposer, Ring.Keyspaces[0]);
                await ((Task)task).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                crashHandlers.Remove(crashed);

                // Outside the task, which would swallow what a check throws.
                world.Events.After(default, () => answered(task.GetAwaiter().GetResult()));
            },
            default, TaskCreationOptions.None, Scheduler);
    }

    /// <summary>Kills the process, and starts another.</summary>
    public void Restart(bool keepsNumber)
    {
        Dispose();
        (Scheduler, Proposer) = Start(keepsNumber);
        foreach (var crashed in crashHandlers)
        {
            world.Events.After(default, crashed);
        }

        crashHandlers.Clear();
        inbox.Clear();
        Array.Clear(prepared);
    }

    public Task<(AcceptorReply? Reply, string? Problem)> AskAsync(
        KeyspaceDescriptor keyspace, int acceptor, ReadOnlyMemory<byte> key, byte[] request)
    {
        if (lastSent?.Bytes != request)
        {
            lastSent = (request, PaxosCodec.Decode<AcceptorRequest>(request));
            Observe(key.Span[0], lastSent.Value.Request);
        }

        var (call, asked, scheduler) = (new TaskCompletionSource<(AcceptorReply?, string?)>(), lastSent.Value.Request, Scheduler);
        var isAnswered = false;
        world.Events.After(world.Plan.CallTimeout, () => Answer(null));
        if (!IsCutFrom[acceptor])
        {
            world.Call(Datacenter, keyspace.AcceptorGeneration, acceptor, key.Span[0], asked, Answer);
        }

        return call.Task;

        void Answer(AcceptorReply? reply)
        {
            if (!isAnswered && scheduler == Scheduler)
            {
                isAnswered = true;
                inbox.Enqueue(() => Deliver(reply));
                Wake();
            }
        }

        void Deliver(AcceptorReply? reply)
        {
            ref var open = ref prepared[key.Span[0]];
            if (ReferenceEquals(open.Prepare, asked) && reply is Promise promise && promise.Accepted > open.Found)
            {
                open.Found = promise.Accepted;
            }

            call.SetResult((reply, reply is null ? "it did not answer" : null));
        }
    }

    public void Dispose()
    {
        Scheduler.End();
        Proposer.Dispose();
    }

    private (ProcessScheduler, Proposer) Start(bool keepsNumber)
    {
        // Short numbers are easier to read. The datacenter in the last digit keeps them apart.
        number = keepsNumber ? number : world.Plan.HasTwins && world.HasFaults ? 1 : (world.Random.Next(1, 1 << 20) << 4) + Datacenter;
        ProcessScheduler scheduler = new(world.Events, world.Random, Turns, world.Violations, DeliverNext);
        return (scheduler, new(() => Ring, this, Clock, null, scheduler, new SeededRandom(number, world.Random)));
    }

    // One reply in each turn. So the checks know which promises the proposer has seen when it sends an accept.
    private void DeliverNext()
    {
        if (inbox.TryDequeue(out var deliver))
        {
            deliver();
            Wake();
        }
    }

    private void Wake() => new Task(static () => { }).Start(Scheduler);

    private void Observe(int key, AcceptorRequest request)
    {
        if (request is Prepare prepare)
        {
            prepared[key] = (prepare, default);
        }
        else if (request is Accept accept)
        {
            var isPrepared = accept.ReservesNext && prepared[key].Prepare?.Ballot == accept.Ballot;
            var basis = isPrepared ? prepared[key].Found : accept.Ballot with { Round = accept.Ballot.Round - 1 };
            var made = world.Chains[key].Send(accept, basis);
            if (made is not null && key == RegisterWorld.CounterKey)
            {
                world.Counter.NoteState(Datacenter, made);
            }

            if (made is null || !isPrepared)
            {
                world.Count(made is not null ? RegisterEvent.ReservationUsed
                    : accept.ReservesNext ? RegisterEvent.AttemptSurvived : RegisterEvent.AcceptRepeated);
            }
        }
    }

    private sealed class SeededRandom(long number, RunRandom random) : Random
    {
        public override long NextInt64() => number;

        public override double NextDouble() => random.NextFraction();
    }
}
