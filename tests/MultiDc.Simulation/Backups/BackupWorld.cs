using MultiDc.Backup.Stores;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Backups;

/// <summary>One bucket, and the systems that back up to it.</summary>
internal sealed class BackupWorld
{
    public const string LeadKeyspace = "default";

    /// <summary>The numbers of all encryption keys that a run can use.</summary>
    public static readonly byte[] AllKeys = [0, 1, 2];

    private readonly ReplicaClock trueClock;
    private readonly DateTimeOffset begunAt;
    private ulong firstIndex;

    public BackupWorld(ulong seed, TextWriter? log)
    {
        Log = log;
        Random = new(seed);
        Plan = BackupRunPlan.Draw(seed, Random.Branch(1));
        Digest = new(Events);
        trueClock = new(Events, 0);
        begunAt = trueClock.GetUtcNow();
        Bucket = new(this);
        Reader = Open(Bucket, AllKeys, trueClock, Random.Branch(2));
        Ledger = new(this);
        Retention = new(this);
        Faults = new(this, Random.Branch(3));
    }

    public TextWriter? Log { get; }

    public EventQueue Events { get; } = new();

    public RunRandom Random { get; }

    public BackupRunPlan Plan { get; }

    public RunDigest Digest { get; }

    public TransactionCounts Counts { get; } = new();

    public SafetyViolationException? Violation { get; private set; }

    public ModelBucket Bucket { get; }

    /// <summary>The bucket as an operator's commands see it, with a correct clock and all keys.</summary>
    public Bucket Reader { get; }

    public PointLedger Ledger { get; }

    public RetentionPromise Retention { get; }

    public BackupFaults Faults { get; }

    public List<Deployment> Deployments { get; } = [];

    public static Bucket Open(IBackupStore store, byte[] keys, TimeProvider time, RunRandom random)
    {
        var codec = new ObjectCodec([.. keys.Select(static key => Enumerable.Repeat(key, ObjectCodec.KeyBytes).ToArray())]);
        return new(BackupAddress.Parse("s3://simulated"), () => store, codec, time)
        {
            NewUnique = () => $"{random.NextUInt64():x16}", NextRandom = random.NextFraction,
        };
    }

    /// <summary>What a correct clock shows at a moment of the run.</summary>
    public DateTimeOffset TimeOf(TimeSpan moment) => begunAt + moment;

    public ulong NextFirstIndex() => firstIndex += 1_000_000;

    /// <summary>Keeps the first violation. It does not throw, because the product would handle the exception.</summary>
    public void Report(string check, string detail) => Violation ??= new(check, detail);

    /// <summary>Counts an event, and writes it to the log.</summary>
    public void Note(string kind, object? detail = null)
    {
        Counts.Hit(kind);
        Digest.Add(DigestTag.Fault, (ulong)kind.Length);
        Log?.WriteLine($"{Events.Now} {kind} {detail}");
    }

    /// <summary>Lets virtual time pass.</summary>
    /// <exception cref="SafetyViolationException">A check has failed.</exception>
    public async Task RunForAsync(TimeSpan length)
    {
        var isOver = false;
        Events.After(length, () => isOver = true);
        await OneThreadPool.SettleAsync();
        while (Violation is null && !isOver && Events.TryStep())
        {
            await OneThreadPool.SettleAsync();
        }

        if (Violation is not null)
        {
            throw Violation;
        }
    }
}
