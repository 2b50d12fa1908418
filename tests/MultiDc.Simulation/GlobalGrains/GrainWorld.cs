using MultiDc.OrleansProviders.Shared;
using MultiDc.Simulation.Backups;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>One store, and the Orleans clusters of an application.</summary>
internal sealed class GrainWorld
{
    public const string Application = "shop";

    public static readonly ApplicationKeys Keys = new(Application);

    public static readonly string[] Types = ["cart", "stock"];

    /// <summary>A grain waits only for later ones, so the application has no deadlock of its own.</summary>
    public static readonly GrainId[] Grains =
        [GrainId.Create("cart", "0"), GrainId.Create("cart", "1"), GrainId.Create("stock", "2"), GrainId.Create("stock", "3")];

    private int lastNumber;

    public GrainWorld(ulong seed, TextWriter? log)
    {
        Random = new RunRandom(seed).Branch(2);
        Plan = GrainRunPlan.Draw(Random.Branch(1));
        Log = new(Events, log);
        Digest = new(Events);
        Clock = new(this, driftPpm: 0);
        Store = new(this);
        Ledger = new(this);
        Clusters = [.. Plan.Silos.Select((_, number) => new ModelCluster(this, number))];
    }

    public EventQueue Events { get; } = new();

    public TimeSpan Now => Events.Now;

    public RunRandom Random { get; }

    public GrainRunPlan Plan { get; }

    public Conversation Log { get; }

    public RunDigest Digest { get; }

    public TransactionCounts Counts { get; } = new();

    /// <summary>True time, which no fault touches.</summary>
    public SiloClock Clock { get; }

    public ModelStore Store { get; }

    public GrainLedger Ledger { get; }

    public ModelCluster[] Clusters { get; }

    /// <summary>All silos that were ever started.</summary>
    public List<ModelSilo> Silos { get; } = [];

    public SafetyViolationException? Violation { get; private set; }

    public int NextNumber() => ++lastNumber;

    public TimeSpan NextLatency() => Random.Between(Plan.Latency / 10, Plan.Latency);

    public ModelSilo? PickSilo() => Silos.FindAll(static silo => !silo.Clock.IsKilled) is [_, ..] live ? Random.Pick(live) : null;

    /// <summary>Keeps the first violation. It does not throw, because the product would handle the exception.</summary>
    public void Report(string check, string detail) => Violation ??= new(check, detail);

    /// <summary>Counts an event, and writes it to the log.</summary>
    public void Note(string kind, object? subject = null, object? detail = null)
    {
        Counts.Hit(kind);
        Digest.Add(DigestTag.Process, (ulong)kind.Length);
        Log.Tell($"{kind} {subject} {detail}");
    }

    /// <summary>For work that nobody awaits.</summary>
    public void Watch(Task work) => work.ContinueWith(
        failed => Report("NoCrash", $"{failed.Exception}"), CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>Lets virtual time pass until the work is done or a check fails.</summary>
    public async Task RunAsync(Task work)
    {
        Watch(work);
        do
        {
            await OneThreadPool.SettleAsync();
        }
        while (Violation is null && !work.IsCompleted && Events.TryStep());
    }
}
