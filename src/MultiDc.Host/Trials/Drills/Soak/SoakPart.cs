using System.Text;
using MultiDc.Client.Locks;
using MultiDc.Linearizability;
using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>The number of a process, its operations per second, and the drill's seed.</summary>
internal sealed record SoakSettings(int Number, double Rate, ulong Seed);

/// <summary>Collects the notes, and lets the process retire the generations of keys below a number.</summary>
internal sealed record SoakNotesOrder(long RetireBelow) : Order<SoakNotes>;

/// <summary>What a process of clients tells the drill. The operations are those since its last notes.</summary>
internal sealed record SoakNotes(
    bool IsAtRest, long OldestInUse, long RetiredBelow, IReadOnlyList<Operation> Operations, IReadOnlyDictionary<string, long> Successes,
    string[] Problems, int CompactedWatches, int ProcessId, long LiveHeapBytes);

/// <summary>The clients of one datacenter in the soak.</summary>
internal sealed class SoakPart : IDrillPart
{
    public const string Name = "soak";

    private const double RateOfWorker = 10;
    private const int LargeValueBytes = 16 * 1024;

    private static readonly TimeSpan Often = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Seldom = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CollectionPeriod = TimeSpan.FromMinutes(1);

    private readonly PacedWork work = new(TimeProvider.System);
    private readonly PacedWork upkeep = new(TimeProvider.System);
    private readonly CancellationTokenSource working = new();
    private readonly CancellationTokenSource living = new();
    private readonly SoakClient soak;
    private readonly HistoryRecorder recorder;
    private readonly HistoryWorkers history;
    private readonly TransferWorker transfers;
    private readonly WatchWorker watch;
    private readonly MultiDcLocks locks;
    private readonly double rate;
    private Task load = Task.CompletedTask;
    private Task background = Task.CompletedTask;
    private long retireBelow;
    private long liveHeapBytes;

    public SoakPart(DrillSurroundings surroundings)
    {
        var settings = surroundings.Read<SoakSettings>();
        var seed = settings.Seed + (ulong)settings.Number;
        rate = settings.Rate;
        soak = new(surroundings.Client, surroundings.Prefix, surroundings.Datacenter, TimeProvider.System);
        recorder = new(soak.Time, soak.Keyspace, surroundings.StartedAt, 1 + (settings.Number * 100_000_000));
        history = new(soak, recorder, (int)Math.Ceiling(rate / RateOfWorker), seed);
        transfers = new(soak, RecordedWorker.RandomOf(seed, history.Count));
        watch = new(soak);
        locks = new(soak.Client, soak.Time, Random.Shared.NextDouble);
    }

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case OpenAccountsOrder open:
                await transfers.Accounts.OpenAsync(open.Shards, stop);
                return Answer.Done;
            case WorkOrder:
                // A datacenter may learn of the keyspace late. Until then, watches and locks would throw.
                while (await transfers.Accounts.SumAsync(soak.Keyspace, DrillWorkload.Timeout) is null)
                {
                    await Task.Delay(Often, stop);
                }

                Start();
                return Answer.Done;
            case SuccessesOrder successes:
                return successes.Answer([.. work.Successes.Values]);
            case SoakNotesOrder notes:
                Volatile.Write(ref retireBelow, notes.RetireBelow);

                // The marks are read before the operations are taken. So nothing that they call complete is missing.
                return notes.Answer(new SoakNotes(
                    load.IsCompleted && watch.HasCaughtUp, history.OldestInUse, history.RetiredBelow, recorder.TakeOperations(),
                    work.Successes, [.. work.Problems, .. upkeep.Problems], watch.Compacted, Environment.ProcessId, liveHeapBytes));
            case RestOrder:
                await working.CancelAsync();
                return Answer.Done;
            default:
                return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await working.CancelAsync();
        await living.CancelAsync();
        await Task.WhenAll(load, background);
        locks.Dispose();
        working.Dispose();
        living.Dispose();
    }

    private void Start()
    {
        var (rest, end, holder) = (working.Token, living.Token, new LockWorker(soak, locks));
        var period = TimeSpan.FromSeconds(history.Count / rate);
        background = Task.WhenAll(
            upkeep.RunAsync("watch", () => watch.WatchAsync(end), end),
            upkeep.RepeatAsync("last reads", Often, () => history.RetireAsync(Volatile.Read(ref retireBelow), end), end),
            upkeep.RepeatAsync("collection", CollectionPeriod, MeasureHeapAsync, end));
        load = Task.WhenAll(
        [
            .. Enumerable.Range(0, history.Count).Select(worker => work.RepeatAsync("gets", period, history.StepOf(worker), rest)),
            .. Enumerable.Range(0, BankOptions.Shards).Select(shard => work.RepeatAsync("large puts", 2 * Often, LargePutOf(shard), rest)),
            work.RepeatAsync("watched writes", Often, watch.StepAsync, rest),
            work.RepeatAsync("expiries", Often, new ExpiryWorker(soak).StepAsync, rest),
            work.RepeatAsync("transfers", 2 * Often, transfers.StepAsync, rest),
            work.RepeatAsync("audits", Seldom, transfers.AuditAsync, rest),
            work.RepeatAsync("locks", 2 * Seldom, () => holder.StepAsync(rest), rest),
        ]);
    }

    // Small writes would take hours to fill the logs, the watches' history and the write buffers. These fill them in the warm-up.
    private Func<Task<bool>> LargePutOf(int shard)
    {
        var key = Encoding.UTF8.GetBytes(Enumerable.Range(0, int.MaxValue).Select(static number => $"large/{number}")
            .First(name => Pauses.ShardOf(name, BankOptions.Shards) == shard));
        var value = new byte[LargeValueBytes];
        Random.Shared.NextBytes(value);
        return async () => await soak.Client.PutAsync(soak.Keyspace, key, value, DrillWorkload.Timeout) is Applied;
    }

    // Without its garbage, the heap shows much smaller leaks than the resident memory does.
    private Task<bool> MeasureHeapAsync()
    {
        GC.Collect();
        liveHeapBytes = GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
        return Task.FromResult(true);
    }
}
