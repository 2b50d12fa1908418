using MultiDc.Grains;

namespace MultiDc.Simulation;

/// <summary>Three datacenters at given distances, led in the first, with the product's options and no faults.</summary>
internal sealed class Triangle : IDisposable
{
    public const double FlushMilliseconds = 1;

    private static readonly byte[] Key = "key"u8.ToArray();

    private readonly SynchronizationContext? callersContext = SynchronizationContext.Current;
    private readonly SimulatedWorld world;
    private readonly List<ShardCaller> callers = [];

    /// <summary>The round trips are in milliseconds.</summary>
    public Triangle(int firstToSecond, int firstToThird, int secondToThird, bool usesFollowers = true)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        world = new(PlanOf(usesFollowers), null);
        int[][] roundTrips = [[0, firstToSecond, firstToThird], [firstToSecond, 0, secondToThird], [firstToThird, secondToThird, 0]];
        foreach (var from in world.Endpoints)
        {
            foreach (var to in world.Endpoints)
            {
                var roundTrip = roundTrips[world.DatacenterOf(from)][world.DatacenterOf(to)];
                world.Network[from, to].AddedDelay = TimeSpan.FromMilliseconds(roundTrip / 2.0);
            }
        }

        Run(TimeSpan.FromSeconds(60));
        Invariant.Require(world.Leader?.Replica.Datacenter == 0, "the preferred datacenter leads");
    }

    public LogIndex LeadersCommit => world.Leader!.Pump!.Node.Commit;

    public void Dispose()
    {
        world.Dispose();
        SynchronizationContext.SetSynchronizationContext(callersContext);
    }

    /// <summary>Returns a client that has a session and knows the leader.</summary>
    public ShardCaller Connect(int datacenter)
    {
        var caller = new ShardCaller(
            world, callers.Count, world.Replicas.Count + datacenter, world.Replicas[datacenter].Address.Datacenter,
            TimeSpan.FromSeconds(10), world.Random.Branch((ulong)callers.Count));
        callers.Add(caller);
        Put(caller, static _ => { });
        Run(TimeSpan.FromSeconds(1));
        return caller;
    }

    public static void Put(ShardCaller caller, Action<WriteResult> then) => caller.Write(new PutOperation(Key, Key), then);

    public void Get(ShardCaller caller, Action<ReadServed?> then) => caller.Read(Key, world.Checks.Reads.Begin(), then);

    /// <summary>Lets a client make one request after the other, with random pauses. The list grows by their milliseconds.</summary>
    public void Repeat(ShardCaller caller, bool writes, List<double> latencies)
    {
        if (writes)
        {
            Put(caller, result => End(result is Applied));
        }
        else
        {
            Get(caller, result => End(result is not null));
        }

        void End(bool isServed)
        {
            latencies.Add(isServed ? (world.Events.Now - caller.BeganAt).TotalMilliseconds : double.PositiveInfinity);
            world.Events.After(world.Random.BetweenMilliseconds(0, 100), () => Repeat(caller, writes, latencies));
        }
    }

    /// <summary>Opens a replica's store a second time, without telling the replica or its group.</summary>
    public void Fence(int datacenter)
    {
        var replica = world.Replicas[datacenter];
        replica.Process!.Run(async () => await new SimulatedStore(replica.Disk).OpenAsync(replica.StoreName, null));
    }

    /// <summary>Tells whether a replica confirms a read. It reads no row, which a fenced store would refuse by itself.</summary>
    public void Confirm(int datacenter, Action<bool> then) => world.Replicas[datacenter].Process!.Ask(
        static pump => pump.ReadAsync(static _ => ValueTask.FromResult(true), static _ => false, allowsFollower: true), then);

    /// <summary>Drops the messages for which the condition is true. Null: none.</summary>
    public void Drop(Predicate<RaftMessage>? isDropped) => world.IsDropped = isDropped;

    public void Run(TimeSpan duration)
    {
        var until = world.Events.Now + duration;
        while (world.Events.Now < until && world.Events.TryStep())
        {
            world.Violations.ThrowIfAny();
        }
    }

    private static RunPlan PlanOf(bool usesFollowers)
    {
        var flush = TimeSpan.FromMilliseconds(FlushMilliseconds);
        var instant = new LinkShape(TimeSpan.Zero, TimeSpan.Zero, 0, 0, 0);
        return RunPlan.Draw(1) with
        {
            Shape = new([0, 1, 2], [], 1, [], [0]),
            Tick = TimeSpan.FromMilliseconds(50),
            Node = new() { Id = ReplicaId.None, ElectionTimeoutTicks = 20, HeartbeatTicks = 2 },
            Pump = new() { PreferredLeaders = [GroupShape.TagOf(0)] },
            Turns = new(TimeSpan.Zero, 0, TimeSpan.Zero, false),
            Disk = new(flush, flush, 0, flush),
            Within = instant,
            Between = instant,
            StoresCanBeReadAnywhere = true,
            StoresGoOnWhileWriting = true,
            LateParcelOneIn = 0,
            MaxDriftPpm = 0,
            UsesFollowers = usesFollowers,
        };
    }
}
