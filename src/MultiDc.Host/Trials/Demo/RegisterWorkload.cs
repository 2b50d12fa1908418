using MultiDc.Linearizability;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Demo;

/// <summary>
/// The demo's clients of registers. Each datacenter writes a few flags of its own, and reads those of all. They rest between operations,
/// so they take little from the clients of the Raft shards.
/// </summary>
/// <param name="recorder">Records all operations on registers.</param>
/// <param name="clients">One client in each datacenter.</param>
/// <param name="time">The clock.</param>
/// <param name="seed">The seed of all random choices.</param>
internal sealed class RegisterWorkload(HistoryRecorder recorder, IReadOnlyList<DemoClient> clients, TimeProvider time, ulong seed)
{
    private const int FlagsOfDatacenter = 8;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WriterRest = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ReaderRest = TimeSpan.FromMilliseconds(50);

    private IEnumerable<string> AllFlags => clients.SelectMany(static client => FlagsOf(client.Datacenter));

    /// <summary>The longest time between two acknowledged writes of one of these datacenters, between two times.</summary>
    public static TimeSpan LongestPause(IReadOnlyCollection<Operation> history, IEnumerable<string> datacenters, long from, long to) =>
        datacenters.Select(FlagsOf).Max(flags => Pauses.OfWrites(history.Where(o => flags.Contains(o.Key)), 1).Longest([0], from, to));

    /// <summary>Reads and writes in every datacenter until it is cancelled.</summary>
    public Task ReadAndWriteAsync(CancellationToken stop) => Task.WhenAll(
        from worker in Enumerable.Range(0, 2 * clients.Count)
        let client = clients[worker / 2]
        let writes = worker % 2 == 0
        let keys = writes ? FlagsOf(client.Datacenter) : AllFlags.ToArray()
        select new RecordedWorker(recorder.NewClient(client.Client, Timeout), writes, seed, worker).RunAsync(
            random => keys[random.Next(0, keys.Length)],
            _ => Task.Delay(writes ? WriterRest : ReaderRest, time, CancellationToken.None),
            stop));

    /// <summary>Reads every flag, after all writes have ended.</summary>
    public Task ReadAllAsync(CancellationToken stop) =>
        recorder.ReadAllAsync(AllFlags, [.. clients.Select(static client => client.Client)], Timeout, stop);

    private static string[] FlagsOf(string datacenter) => [.. Enumerable.Range(0, FlagsOfDatacenter).Select(i => $"{datacenter}/flag-{i}")];
}
