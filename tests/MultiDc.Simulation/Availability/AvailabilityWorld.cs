using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Simulation.Availability;

/// <summary>The silos, shards and network of a run.</summary>
internal sealed class AvailabilityWorld : PooledWorld, IDisposable
{
    private readonly Route[][] routes;

    public AvailabilityWorld(ulong seed, TextWriter? log, AvailabilityPlan? plan = null)
        : base(seed, log)
    {
        Plan = plan ?? AvailabilityPlan.Draw(seed);
        Logger = new(Log);
        Ledger = new(this);
        var layout = Plan.Layout;
        var sites = Enumerable.Range(0, layout.Datacenters.Length).ToArray();
        routes = Array.ConvertAll(sites, from => Array.ConvertAll(sites, to => new Route(layout.RoundTrip(from, to))));
        Silos = [.. sites.SelectMany(_ => Enumerable.Range(0, layout.SilosPerDatacenter), (site, number) => new Silo(this, site, number))];
        Data = layout.Keyspace("data", 3);
        Idle = new(this, layout.Keyspace("idle", 1), 0);
        Bulk = layout.Keyspace("bulk", Plan.Scenario == Scenario.BulkWriters ? 2 : 0);
        Groups = [.. CreateGroups(Data), .. CreateGroups(Bulk), Idle];
        Replicas = Groups.SelectMany(static group => group.Replicas).ToDictionary(static replica => replica.ToString());
    }

    public AvailabilityPlan Plan { get; }

    public ConversationLogger Logger { get; }

    public ReplicaMetrics Metrics { get; } = new(null);

    public Violations Violations { get; } = new();

    /// <summary>The first bound on latency, throughput or elections that the run has missed.</summary>
    public SafetyViolationException? Miss { get; private set; }

    public WriteLedger Ledger { get; }

    /// <summary>False if clients put values that do not come from the <see cref="Ledger"/>.</summary>
    public bool TracksPuts { get; init; } = true;

    public Silo[] Silos { get; }

    public KeyspaceDescriptor Data { get; }

    /// <summary>It has shards only in runs with bulk writers.</summary>
    public KeyspaceDescriptor Bulk { get; }

    /// <summary>A shard that gets no calls before the fault, so that it can become quiescent.</summary>
    public ShardGroup Idle { get; }

    public ShardGroup[] Groups { get; }

    public Dictionary<string, HostedReplica> Replicas { get; }

    public List<Call> Calls { get; } = [];

    /// <summary>Whether connections hang that the first machine opens to the second.</summary>
    public Func<Machine, Machine, bool>? Blocks { get; set; }

    public void ReportMiss(string check, string detail) => Miss ??= new(check, detail);

    public Route RouteOf(int from, int to) => routes[from][to];

    public ShardGroup GroupOf(ShardId shard) => Array.Find(Groups, group => group.Shard == shard)!;

    public Guid NextGuid() => new(Random.Next(int.MaxValue), 0, 0, BitConverter.GetBytes((long)NextNumber()));

    public Task WaitUntilAsync(TimeSpan time)
    {
        var reached = new TaskCompletionSource();
        Events.After(time - Now, reached.SetResult);
        return reached.Task;
    }

    /// <summary>Starts the silos, and moves all leaders to the first datacenter.</summary>
    public async Task StartAsync()
    {
        var ring = new RingSnapshot(
            new(1),
            [.. Silos.Select(static silo => new RingMember($"{silo}", silo.Datacenter, 1) { Protocol = SiloProtocol.Current })],
            [.. Groups.Select(static group => group.Keyspace).Distinct()]);
        foreach (var silo in Silos)
        {
            silo.View.Learn(ring);
            silo.Start();
        }

        await Task.WhenAll(Replicas.Values.Select(static replica => replica.OpenAsync()));
        foreach (var replica in Replicas.Values)
        {
            Watch(replica.RunAsync());
        }

        ObserveLeaders();
        await GatherLeadersAsync(Layout.DatacenterAt(0));
    }

    public void Dispose()
    {
        Metrics.Dispose();
        foreach (var part in Silos.Concat<IDisposable>(Replicas.Values))
        {
            part.Dispose();
        }
    }

    private IEnumerable<ShardGroup> CreateGroups(KeyspaceDescriptor keyspace) =>
        Enumerable.Range(0, keyspace.ShardCount).Select(number => new ShardGroup(this, keyspace, number));

    private async Task GatherLeadersAsync(DatacenterId target)
    {
        while (Array.FindAll(Groups, group => group.Leader?.Address.Datacenter != target) is { Length: > 0 } elsewhere)
        {
            foreach (var leader in elsewhere.Select(static group => group.Leader).OfType<HostedReplica>())
            {
                Watch(leader.Running!.TransferLeadershipAsync(target));
            }

            await WaitUntilAsync(Now + TimeSpan.FromMilliseconds(500));
        }
    }

    private void ObserveLeaders()
    {
        Array.ForEach(Groups, static group => group.ObserveLeader());
        Events.After(TimeSpan.FromMilliseconds(25), ObserveLeaders);
    }
}
