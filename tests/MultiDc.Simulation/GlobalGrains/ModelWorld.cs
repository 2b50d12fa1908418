using MultiDc.Simulation.Backups;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>The time, the chance and the store of a run. The worlds of global grains and of streams build on it.</summary>
internal abstract class ModelWorld
{
    private int lastNumber;

    protected ModelWorld(ulong seed, TextWriter? log)
    {
        Random = new RunRandom(seed).Branch(2);
        Log = new(Events, log);
        Digest = new(Events);
        Clock = new(this, driftPpm: 0);
        Store = new(this);
    }

    public EventQueue Events { get; } = new();

    public TimeSpan Now => Events.Now;

    public RunRandom Random { get; }

    public Conversation Log { get; }

    public RunDigest Digest { get; }

    public TransactionCounts Counts { get; } = new();

    /// <summary>True time, which no fault touches.</summary>
    public SiloClock Clock { get; }

    public ModelStore Store { get; }

    public SafetyViolationException? Violation { get; private set; }

    public int NextNumber() => ++lastNumber;

    public abstract TimeSpan NextLatency();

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
