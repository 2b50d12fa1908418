using MultiDc.Linearizability;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using static MultiDc.Simulation.Transactions.TransactionRunPlan;

namespace MultiDc.Simulation.Transactions;

/// <summary>Some shards in three datacenters, in one thread. Each replica has a machine of its own.</summary>
internal abstract class ShardWorld : IDisposable
{
    private static readonly LinkShape Within = new(TimeSpan.FromMilliseconds(0.1), TimeSpan.FromMilliseconds(0.5), 0, 0, 0.02);

    private readonly int thread = Environment.CurrentManagedThreadId;

    protected ShardWorld(RunRandom random, TextWriter? log, int shards)
    {
        (Plan, Random) = (Draw(random.Branch(1)), random.Branch(2));
        (Digest, Conversation, Clock) = (new(Events), new(Events, log), new(Events, 0));
        Logger = new(Conversation);
        Replicas = [.. Enumerable.Range(0, shards * Datacenters).Select(endpoint => new ShardReplica(this, endpoint))];
        Network = new(
            Events, random.Branch(3), Digest, Conversation, new(),
            [.. Replicas.Select(static replica => $"{replica}"), .. Places.Select(static place => $"clients-{place}")],
            (from, to) => from % Datacenters == to % Datacenters ? Within : Plan.Between);
        Faults = new(this, random.Branch(4));
    }

    public static DatacenterId[] Places { get; } = [new("dc1"), new("dc2"), new("dc3")];

    public TransactionRunPlan Plan { get; }

    /// <summary>If true, clients also wait for their writes at the local follower, which serves their gets.</summary>
    public bool UsesFollowers
    {
        get;
        init
        {
            field = value;
            AcknowledgementDelay = TimeSpan.FromMilliseconds(value ? Random.PickOf(0, 40, 150) : 0);
        }
    }

    /// <summary>On an even network, a leader hears of a commit before a read could miss it, which would hide mistakes.</summary>
    public TimeSpan AcknowledgementDelay { get; private init; }

    public RunRandom Random { get; }

    public EventQueue Events { get; } = new();

    /// <summary>The clock of the clients. It shows true time.</summary>
    public ReplicaClock Clock { get; }

    public RunDigest Digest { get; }

    public Conversation Conversation { get; }

    public ConversationLogger Logger { get; }

    public ReplicaMetrics Metrics { get; } = new(null);

    public Violations Violations { get; } = new();

    public TransactionCounts Counts { get; } = new();

    public int ShardCount => Replicas.Length / Datacenters;

    /// <summary>By their endpoints: shard by shard. The clients of each datacenter have the endpoints after them.</summary>
    public ShardReplica[] Replicas { get; }

    public SimulatedNetwork Network { get; }

    public TransactionFaults Faults { get; }

    public List<ListTransaction> History { get; } = [];

    /// <summary>The seeds up to 100,000 keep the runs that the table of known bugs refers to.</summary>
    public static bool HasFollowers(ulong seed) => seed > 100_000 && seed % 2 == 1;

    /// <summary>The world counts the shards of all groups in one row.</summary>
    public abstract (KeyspaceDescriptor Group, int Number) Locate(int shard);

    /// <summary>A replica has applied entries of this log, or has installed a snapshot (null).</summary>
    public abstract void NoteState(ShardReplica replica, LogImage? log, StateTable state);

    public ShardReplica ReplicaAt(int shard, int datacenter) => Replicas[(shard * Datacenters) + datacenter];

    public ShardReplica ReplicaAt(int shard, ReplicaPlace place) => ReplicaAt(shard, Array.IndexOf(Places, place.Datacenter));

    /// <summary>Who believes that it leads, in the greatest term.</summary>
    public ShardProcess? LeaderOf(int shard) => Replicas.Where(replica => replica.Shard == shard).Select(static replica => replica.Process)
        .Where(static process => process is { IsLeader: true }).MaxBy(static process => process!.Pump.Node.Term.Value);

    public Task DelayAsync(TimeSpan delay)
    {
        var ended = new TaskCompletionSource();
        Events.After(delay, ended.SetResult);
        return ended.Task;
    }

    /// <summary>Runs work that nobody awaits, so that its exception ends the run.</summary>
    public async Task WatchAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception exception) when (exception is not SafetyViolationException)
        {
            Violations.Report("Invariant", exception.ToString());
        }
    }

    /// <summary>Calls a replica once. Null if no answer comes in time.</summary>
    public Task<T?> CallAsync<T>(int from, ShardReplica to, object what, Func<ShardProcess, Task<T>> serve, TimeSpan timeout)
        where T : class
    {
        if (Environment.CurrentManagedThreadId != thread)
        {
            Violations.Report("Determinism", $"a call came from another thread: {Environment.StackTrace}");
        }

        var answer = new TaskCompletionSource<T?>();
        Events.After(timeout, () => answer.TrySetResult(null));
        Network.Send(from, to.Endpoint, new Letter(what, () =>
        {
            if (to.Process is { IsOpen: true } process)
            {
                process.Run(async () => Reply(await serve(process)));
            }
            else if (Random.OneIn(2))
            {
                Reply(null);
            }
        }));
        return answer.Task;

        void Reply(T? reply) =>
            Network.Send(to.Endpoint, from, new Letter(reply ?? (object)"connection refused", () => answer.TrySetResult(reply)));
    }

    public void Dispose() => Metrics.Dispose();

    // The network does not double it, because a caller may believe a refusal. Callers repeat their calls instead.
    private sealed class Letter(object content, Action arrive) : Parcel
    {
        public override ulong Fingerprint => 0;

        public override bool MayBeDoubled => false;

        public override void Arrive() => arrive();

        public override string Describe() => TransactionText.Of(content);
    }
}
