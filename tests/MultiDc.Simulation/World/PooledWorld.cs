using MultiDc.Simulation.Backups;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation;

/// <summary>The time, randomness and results of a run whose code uses <see cref="OneThreadPool"/>.</summary>
internal abstract class PooledWorld
{
    private int lastNumber;

    protected PooledWorld(ulong seed, TextWriter? log)
    {
        Random = new RunRandom(seed).Branch(2);
        Log = new(Events, log);
        Digest = new(Events);
    }

    public EventQueue Events { get; } = new();

    public TimeSpan Now => Events.Now;

    public RunRandom Random { get; }

    public Conversation Log { get; }

    public RunDigest Digest { get; }

    public TransactionCounts Counts { get; } = new();

    public SafetyViolationException? Violation { get; private set; }

    public int NextNumber() => ++lastNumber;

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
