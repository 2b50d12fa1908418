namespace MultiDc.SignalR.Tests.Core;

/// <summary>
/// Runs the real outboxes, router logs and inboxes of three clusters in simulated time. The network loses, delays and reorders calls and
/// their answers. With outages, there are also partitions, routers that restart, and processes that crash and restart.
/// </summary>
internal sealed class SimulatedWorld
{
    private const int Groups = 6;
    private const int RouterBytes = 30_000;

    private static readonly string[] Clusters = ["east", "west", "north"];
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Faults = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private readonly Random random;
    private readonly bool hasOutages;
    private readonly PriorityQueue<Action, TimeSpan> events = new();
    private readonly Dictionary<string, RouterLog> routers;
    private readonly Dictionary<(string From, string To), TimeSpan> cutUntil = [];

    public SimulatedWorld(int seed, bool hasOutages)
    {
        (random, this.hasOutages) = (new(seed), hasOutages);
        routers = Clusters.ToDictionary(static cluster => cluster, _ => NewRouter());
        foreach (var cluster in Clusters.Append("east"))
        {
            Processes.Add(new(this, NewId(), cluster));
        }
    }

    public TimeSpan Now { get; private set; }

    public List<Process> Processes { get; } = [];

    private bool IsCalm => Now > Faults;

    public void Run()
    {
        for (var end = Step; end < Faults + Calm; end += Step)
        {
            while (events.TryPeek(out _, out var at) && at <= end)
            {
                Now = at;
                events.Dequeue()();
            }

            Now = end;
            if (hasOutages && !IsCalm)
            {
                Break();
            }

            Processes.FindAll(static process => process.IsUp).ForEach(Work);
        }
    }

    private Guid NewId() => new(random.Next(), 0, 1, new byte[8]);

    private RouterLog NewRouter() => new(NewId(), hasOutages ? RouterBytes : Limits.MaxRouterBytes);

    private bool Happens(double everySeconds) => random.NextDouble() < Step.TotalSeconds / everySeconds;

    private string AnyCluster() => Clusters[random.Next(Clusters.Length)];

    private void Break()
    {
        if (Happens(everySeconds: 20))
        {
            cutUntil[(AnyCluster(), AnyCluster())] = Now + TimeSpan.FromSeconds(random.Next(1, 40));
        }

        if (Happens(everySeconds: 60))
        {
            routers[AnyCluster()] = NewRouter();
        }

        if (Happens(everySeconds: 40))
        {
            var running = Processes.FindAll(static process => process.IsUp);
            var crashed = running[random.Next(running.Count)];
            crashed.IsUp = false;
            Processes.Add(new(this, NewId(), crashed.Cluster));
        }
    }

    private void Work(Process process)
    {
        if (!IsCalm && Happens(everySeconds: 0.5))
        {
            process.Send(random.Next(Groups));
        }

        if (!IsCalm && process.Inbox.Cursor != default && Happens(everySeconds: 2))
        {
            process.Connections.Add(new(random.Next(Groups), Now));
        }

        foreach (var (lane, batch) in process.Outbox.Plan(Now))
        {
            Call(
                process, lane.Cluster,
                answer => answer(routers[lane.Cluster].TryAppend(batch, Now) ? PushOutcome.Accepted : PushOutcome.Overtaken),
                outcome => lane.Finish(batch, outcome, Now), PushOutcome.Failed);
        }

        if (!process.IsReading)
        {
            process.IsReading = true;
            var cursor = process.Inbox.Cursor;
            Call<Page?>(process, process.Cluster, answer => answer(routers[process.Cluster].Read(cursor, Now)), process.Read, null);
        }

        if (Now.Ticks % TimeSpan.TicksPerSecond == 0)
        {
            process.Inbox.Check();
        }

        if (Now.Ticks % Limits.Patience.Ticks == 0)
        {
            process.Outbox.Report(process.Inbox.ListSilent());
        }
    }

    // A call can still arrive after its caller has given up.
    private void Call<T>(Process caller, string cluster, Action<Action<T>> serve, Action<T> finish, T timedOut)
    {
        var isOpen = true;
        events.Enqueue(() => Finish(timedOut), Now + CallTimeout);
        Travel(caller.Cluster, cluster, () => serve(answer => Travel(cluster, caller.Cluster, () => Finish(answer))));

        void Finish(T answer)
        {
            if (isOpen && caller.IsUp)
            {
                isOpen = false;
                finish(answer);
            }
        }
    }

    private void Travel(string from, string to, Action arrive)
    {
        if (IsCalm || (random.Next(20) > 0 && cutUntil.GetValueOrDefault((from, to)) < Now))
        {
            var isLate = !IsCalm && random.Next(40) == 0;
            events.Enqueue(arrive, Now + TimeSpan.FromMilliseconds(random.Next(1, isLate ? 3000 : 300)));
        }
    }

    /// <summary>A message as its sender and the checker know it. The number is its index among the sender's messages.</summary>
    internal sealed record Sent(Process Sender, int Number, int Group, TimeSpan At);

    internal sealed record Connection(int Group, TimeSpan ConnectedAt)
    {
        public int[] Slots { get; } = [SignalR.Core.Slots.Of(MessageKind.Groups, "hub", $"{Group}")];

        public List<Sent> Received { get; } = [];

        public bool IsClosed { get; set; }
    }

    internal sealed class Process : IInboxSink
    {
        private readonly SimulatedWorld world;

        public Process(SimulatedWorld world, Guid id, string cluster)
        {
            (this.world, Id, Cluster) = (world, id, cluster);
            Outbox = new(id);
            Outbox.SetClusters(Clusters);
            Inbox = new(id, () => world.Now, this);
        }

        public Guid Id { get; }

        public string Cluster { get; }

        public Outbox Outbox { get; }

        public Inbox Inbox { get; }

        public bool IsUp { get; set; } = true;

        public bool IsReading { get; set; }

        public List<Sent> Messages { get; } = [];

        public List<Connection> Connections { get; } = [];

        /// <summary>For each sender, how many of its sends this process knows to have returned.</summary>
        public Dictionary<Guid, long> Witnessed { get; } = [];

        public void Send(int group)
        {
            Messages.Add(new(this, Messages.Count, group, world.Now));
            Assert.True(Outbox.TryAdd(new(MessageKind.Groups, "hub", [$"{group}"]) { Request = $"{Messages.Count - 1}" }, world.Now));
        }

        public void Read(Page? page)
        {
            IsReading = false;
            if (page is not null)
            {
                Inbox.Accept(page);
                foreach (var (batch, _) in page.Arrivals)
                {
                    Witnessed[batch.Sender] = Math.Max(Witnessed.GetValueOrDefault(batch.Sender), batch.Completed - 1);
                }
            }
        }

        public void Deliver(Guid sender, Message message)
        {
            var sent = world.Processes.Single(process => process.Id == sender).Messages[int.Parse(message.Request!)];
            Connections.FindAll(one => !one.IsClosed && one.Group == sent.Group).ForEach(one => one.Received.Add(sent));
        }

        public void Lose(Loss loss) => Connections.ForEach(one => one.IsClosed |= loss.Affects(one.ConnectedAt, one.Slots));

        // The simulation sends no requests.
        public void StopWaitingFor(Guid sender)
        {
        }
    }
}
