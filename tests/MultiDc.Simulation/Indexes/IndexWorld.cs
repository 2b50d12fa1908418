using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Server.Serving;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Indexes;

/// <summary>One keyspace, whose shards a split or a restore can replace. All silos see a change of the ring at once.</summary>
internal sealed class IndexWorld : ShardWorld
{
    public const string KeyspaceName = "grains";

    // New shards begin above every revision of earlier ones, as they do in the product.
    private const ulong RevisionsOfGroup = 1_000_000;

    private readonly List<(KeyspaceDescriptor Group, int Number)> shards = [];
    private readonly Dictionary<ShardProcess, ServedReplica> served = [];
    private int droppedShards;
    private int lastId;

    public IndexWorld(RunRandom random, IndexPlan plan, TextWriter? log)
        : base(random, log, plan.AllShards)
    {
        Application = plan;
        UsesFollowers = plan.HasFollowerCommits;
        string[] oddIds = ["{a}/b", new('k', 700)];
        Grains = [.. Enumerable.Range(0, plan.Grains).Select(at => new StoredGrain($"{(Random.OneIn(8) ? Random.Pick(oddIds) : "")}{at}"))];
        Ledger = new(this);

        // Permissions are off, so nothing but their mode is read.
        var access = new AccessKeeper(Settings, null!, null!, Clock, NullLogger<AccessKeeper>.Instance);
        LeaseOwners = new(new(access, null!, null!, null!, null!, null!));
        View = new(Settings);
        var silos = Places.Select(static place => new RingMember($"{place}", place, 1) { Protocol = SiloProtocol.Current });
        View.Learn(new(new(1), [.. silos], []));
        Create(plan.FirstShards);
    }

    public IndexPlan Application { get; }

    public StoredGrain[] Grains { get; }

    public IndexLedger Ledger { get; }

    public IOptions<MultiDcOptions> Settings { get; } = Options.Create(new MultiDcOptions { Datacenter = Places[0].Value });

    public RingView View { get; }

    public LeaseOwners LeaseOwners { get; }

    // Only a listener of the metrics would read the reports of replicas.
    public SiloMetrics RequestMetrics { get; } = new(null, replicas: null!);

    public KeyspaceDescriptor Keyspace => View.Ring.Keyspaces[0];

    /// <summary>True once a state may be damaged, or lack its parts.</summary>
    public bool MayHaveUnreadableStates { get; set; }

    /// <summary>True when the application and the operator must stop.</summary>
    public bool IsEnding { get; set; }

    public override (KeyspaceDescriptor Group, int Number) Locate(int shard) => shards[shard];

    public override void NoteState(ShardReplica replica, LogImage? log, StateTable state) => Ledger.Note(replica, log, state);

    public int Find(ShardId shard) => shards.FindIndex(one => one.Group.ShardAt(one.Number) == shard);

    public bool IsDropped(int shard) => shard < droppedShards;

    public Order NewOrder() => new() { Id = NextId(), Customer = Random.Pick(Application.Customers) };

    public int NextId() => ++lastId;

    public ServedReplica Serve(ShardProcess process) =>
        served.TryGetValue(process, out var known) ? known : served[process] = new(this, process);

    public void BeginSplit()
    {
        var children = Keyspace.WithShards(new() { ShardCount = 2 * Keyspace.ShardCount }) with { FirstIndex = NextFirstIndex };
        View.Learn(View.Ring.WithSplitBegun(Keyspace, children));
        Found(Keyspace.OtherGroup!);
    }

    /// <summary>Drops the keyspace, and creates an empty one with the same name.</summary>
    public void Replace()
    {
        var count = Keyspace.ShardCount;
        View.Learn(View.Ring.WithoutKeyspace(KeyspaceName, null));
        droppedShards = shards.Count;
        Ledger.NoteDrop();
        Create(count);
    }

    public void Note(string what)
    {
        Counts.Hit(what);
        Conversation.Tell($"{what}");
    }

    /// <summary>Runs a step of the application. False if it has failed in a way that the faults explain.</summary>
    public async Task<bool> TryAsync(string what, Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (OrleansException exception)
        {
            var isExplained = exception switch
            {
                MultiDcRejectedException refusal => refusal.IsTransient || refusal.Reason == RejectionReason.UnknownKeyspace,
                MultiDcOutcomeUnknownException => true,
                _ => MayHaveUnreadableStates,
            };
            if (!isExplained)
            {
                Violations.Report("NoFalseAlarm", $"{what} has failed: {exception.Message}");
            }

            Counts.Hit(exception is MultiDcOutcomeUnknownException ? $"{what}Unknown" : $"{what}Failed");
            Conversation.Tell($"{what} has failed: {exception.Message}");
            return false;
        }
    }

    public void Close()
    {
        RequestMetrics.Dispose();
        foreach (var replica in served.Values)
        {
            replica.Dispose();
        }
    }

    private ulong NextFirstIndex => (ulong)shards.Count * RevisionsOfGroup;

    private void Create(int shardCount)
    {
        View.Learn(View.Ring.WithKeyspace(new(KeyspaceName, shardCount, [.. Places], [])
        {
            HasFollowerCommits = Application.HasFollowerCommits,
            HasTransactions = Application.HasTransactions,
            FirstIndex = NextFirstIndex,
        }));
        Found(Keyspace);
    }

    private void Found(KeyspaceDescriptor group)
    {
        for (var number = 0; number < group.ShardCount; number++)
        {
            shards.Add((group, number));
            for (var datacenter = 0; datacenter < Places.Length; datacenter++)
            {
                ReplicaAt(shards.Count - 1, datacenter).Start();
            }
        }
    }
}
