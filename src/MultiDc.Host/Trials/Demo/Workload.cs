using MultiDc.Raft;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Demo;

/// <summary>The clients of the demo. They load the rows, read and write in all datacenters, and increment the counter.</summary>
/// <param name="recorder">Records all operations.</param>
/// <param name="clients">One client in each datacenter.</param>
/// <param name="readers">The clients of the readers. They are the same, unless a rule is to be broken.</param>
/// <param name="rows">The rows to load.</param>
/// <param name="options">The options of the demo.</param>
internal sealed class Workload(
    HistoryRecorder recorder,
    IReadOnlyList<DemoClient> clients,
    IReadOnlyList<DemoClient> readers,
    IReadOnlyList<KeyValuePair<string, string>> rows,
    DemoOptions options)
{
    public const string CounterKey = "demo/counter";
    private const int HotKeys = 24;
    private const int Loaders = 384;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly List<CounterWorker> counters =
        [.. clients.Select(client => new CounterWorker(recorder, client.Client, client.Datacenter, CounterKey))];

    /// <summary>The number of increments that have certainly happened.</summary>
    public int Incremented => counters.Sum(static c => c.Done);

    /// <summary>Writes all rows. Returns when all are acknowledged.</summary>
    public Task LoadAsync(CancellationToken stop)
    {
        var loading = new ParallelOptions { MaxDegreeOfParallelism = Loaders, CancellationToken = stop };
        return Parallel.ForEachAsync(rows.Index(), loading, async (row, _) =>
        {
            var client = recorder.NewClient(clients[row.Index % clients.Count].Client, Timeout);
            while (await client.PutAsync(row.Item.Key, row.Item.Value) is not Applied)
            {
                stop.ThrowIfCancellationRequested();
            }
        });
    }

    /// <summary>Increments the counter from every datacenter, until all increments have happened.</summary>
    public Task CountAsync(CancellationToken stop) => Task.WhenAll(counters.Select((counter, i) =>
        counter.RunAsync((options.Increments / counters.Count) + (i < options.Increments % counters.Count ? 1 : 0), stop)));

    /// <summary>Reads and writes in every datacenter until it is cancelled.</summary>
    public Task ReadAndWriteAsync(CancellationToken stop) => Task.WhenAll(
        from place in Enumerable.Range(0, clients.Count)
        from worker in Enumerable.Range(0, 2 * options.Workers)
        let writes = worker % 2 == 0
        let client = recorder.NewClient((writes ? clients : readers)[place].Client, Timeout)
        select new RecordedWorker(client, writes, options.Seed, (place * 2 * options.Workers) + worker).RunAsync(ChooseKey, null, stop));

    /// <summary>Reads every key that was or may have been written, after all writes have ended.</summary>
    public Task ReadAllAsync(CancellationToken stop) => recorder.ReadAllAsync(
        rows.Select(static row => row.Key).Concat(Enumerable.Range(0, HotKeys).Select(HotKey)).Append(CounterKey).Distinct(),
        [.. clients.Select(static client => client.Client)],
        Timeout,
        stop);

    private static string HotKey(int i) => $"demo/hot-{i:00}";

    // Two thirds of the operations use a few hot keys, where a violation would show most easily.
    private string ChooseKey(IRandomSource random) =>
        random.Next(0, 3) < 2 ? HotKey(random.Next(0, HotKeys)) : rows[random.Next(0, rows.Count)].Key;
}
