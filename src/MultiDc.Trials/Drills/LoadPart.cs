using System.Globalization;
using MultiDc.Client;
using MultiDc.Linearizability;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills;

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
        var number = int.Parse(surroundings.Arguments[0], CultureInfo.InvariantCulture);
        var workers = int.Parse(surroundings.Arguments[1], CultureInfo.InvariantCulture);
        var seed = ulong.Parse(surroundings.Arguments[2], CultureInfo.InvariantCulture);
        historyFile = surroundings.Arguments[3];
        var keys = new DrillKeys(surroundings.Prefix, int.Parse(surroundings.Arguments[4], CultureInfo.InvariantCulture));
        client = surroundings.Client;
        recorder = new(TimeProvider.System, surroundings.Arguments[5], surroundings.StartedAt, (number * ClientsPerProcess) + 1);
        workload = new(recorder, surroundings.Client, surroundings.Datacenter, keys, workers, TimeProvider.System, seed);
    }

    /// <summary>The number of the process to which a client of the history belongs.</summary>
    public static int NumberOf(int client) => (client - 1) / ClientsPerProcess;

    /// <summary>The arguments of the process.</summary>
    /// <param name="number">The number of the process.</param>
    /// <param name="workers">The number of readers, and also of writers.</param>
    /// <param name="seed">The seed of all random choices.</param>
    /// <param name="historyFile">The file for its history.</param>
    /// <param name="shards">The number of shards of the keyspace.</param>
    /// <param name="keyspace">The keyspace.</param>
    public static string[] Arguments(
        int number, int workers, ulong seed, string historyFile, int shards, string keyspace = DrillWorkload.Keyspace) =>
        [$"{number}", $"{workers}", $"{seed + (ulong)number}", historyFile, $"{shards}", keyspace];

    public static KeyValuePair<string, StaleReads> ReadStaleReads(string datacenter, string historyFile) =>
        new(datacenter, StaleReads.Read(StaleReadsBeside(historyFile)));

    public async Task<string?> ObeyAsync(string[] order, CancellationToken stop)
    {
        switch (order)
        {
            case ["create"]:
                var (generation, problem) = await RegisterKeyspace.CreateAsync(client, DrillWorkload.Registers, TimeProvider.System, stop);
                return problem?.ReplaceLineEndings(" ") ?? $"{generation}";
            case ["drop"]:
                var dropped = await client.DropKeyspaceAsync(DrillWorkload.Registers, stop);
                return dropped is Applied ? "" : $"{dropped}".ReplaceLineEndings(" ");

            // Registers have no stale reads.
            case ["work"] when recorder.Keyspace == DrillWorkload.Registers:
                work = workload.RunAsync(working.Token);
                return "";
            case ["work"]:
                work = Task.WhenAll(workload.RunAsync(working.Token), Task.Run(() => workload.ReadStaleAsync(stale, working.Token), CancellationToken.None));
                return "";
            case ["successes"]:
                return $"{recorder.Operations.Count(static operation => operation.Result == OperationResult.Ok)}";
            case ["rest"]:
                await working.CancelAsync();
                await work;
                return "";
            case ["read", .. var others]:
                await workload.ReadAllAsync(others, stop);
                return "";
            case ["write"]:
                HistoryFile.Write(historyFile, recorder.Operations);
                stale.Write(StaleReadsBeside(historyFile));
                return recorder.LongestOverrun.TotalMilliseconds.ToString(CultureInfo.InvariantCulture);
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
