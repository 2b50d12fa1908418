using MultiDc.Client;
using MultiDc.Linearizability;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills;

/// <summary>The settings of a process. It has <c>Workers</c> readers and as many writers, and adds its number to the seed.</summary>
internal sealed record LoadSettings(
    int Number, int Workers, ulong Seed, string HistoryFile, int Shards, string Keyspace = DrillWorkload.Keyspace);

/// <summary>Creates the keyspace of registers, and returns the generation of its acceptors.</summary>
internal sealed record CreateRegistersOrder : Order<ulong>;

/// <summary>Reads the load's keys.</summary>
internal sealed record ReadAllOrder : Order;

/// <summary>Writes the history file, and returns the longest time by which an operation exceeded its timeout.</summary>
internal sealed record WriteHistoryOrder : Order<TimeSpan>;

/// <summary>The readers and writers of one datacenter. The drill checks their history at the end.</summary>
internal sealed class LoadPart : IDrillPart
{
    public const string Name = "load";

    /// <summary>The range of client numbers for each process.</summary>
    private const int ClientsPerProcess = 10_000_000;

    private readonly IMultiDcClient client;
    private readonly HistoryRecorder recorder;
    private readonly DrillWorkload workload;
    private readonly string historyFile;
    private readonly CancellationTokenSource working = new();
    private readonly StaleReads stale = new();
    private Task work = Task.CompletedTask;

    public LoadPart(DrillSurroundings surroundings)
    {
        var settings = surroundings.Read<LoadSettings>();
        Seed = settings.Seed + (ulong)settings.Number;
        historyFile = settings.HistoryFile;
        var keys = new DrillKeys(surroundings.Prefix, settings.Shards);
        client = surroundings.Client;
        recorder = new(TimeProvider.System, settings.Keyspace, surroundings.StartedAt, (settings.Number * ClientsPerProcess) + 1);
        workload = new(recorder, surroundings.Client, surroundings.Datacenter, keys, settings.Workers, TimeProvider.System, Seed);
    }

    public ulong Seed { get; }

    /// <summary>The number of the process to which a client of the history belongs.</summary>
    public static int NumberOf(int client) => (client - 1) / ClientsPerProcess;

    public static KeyValuePair<string, StaleReads> ReadStaleReads(string datacenter, string historyFile) =>
        new(datacenter, StaleReads.Read(StaleReadsBeside(historyFile)));

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case CreateRegistersOrder create:
                var (generation, problem) = await RegisterKeyspace.CreateAsync(client, DrillWorkload.Registers, TimeProvider.System, stop);
                return problem is null ? create.Answer(generation) : throw new DrillFailedException(problem.ReplaceLineEndings(" "));

            // Registers have no stale reads.
            case WorkOrder when recorder.Keyspace == DrillWorkload.Registers:
                work = workload.RunAsync(working.Token);
                return Answer.Done;
            case WorkOrder:
                work = Task.WhenAll(workload.RunAsync(working.Token), Task.Run(() => workload.ReadStaleAsync(stale, working.Token), CancellationToken.None));
                return Answer.Done;
            case SuccessesOrder successes:
                return successes.Answer([recorder.Operations.Count(static operation => operation.Result == OperationResult.Ok)]);
            case RestOrder:
                await working.CancelAsync();
                await work;
                return Answer.Done;
            case ReadAllOrder:
                await workload.ReadAllAsync(stop);
                return Answer.Done;
            case WriteHistoryOrder write:
                HistoryFile.Write(historyFile, recorder.Operations);
                stale.Write(StaleReadsBeside(historyFile));
                return write.Answer(recorder.LongestOverrun);
            default:
                return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await working.CancelAsync();
        working.Dispose();
    }

    private static string StaleReadsBeside(string historyFile) => $"{historyFile}.stale";
}
