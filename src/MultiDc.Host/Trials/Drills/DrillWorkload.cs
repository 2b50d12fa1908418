using MultiDc.Client;
using MultiDc.Raft;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills;

/// <summary>The clients of one datacenter during a drill. They read and write keys that all datacenters share.</summary>
/// <param name="recorder">Records all operations.</param>
/// <param name="client">The client of MultiDc.</param>
/// <param name="datacenter">The datacenter.</param>
/// <param name="keys">The keys. Each drill uses new ones, because the checker assumes that every key is absent at the start.</param>
/// <param name="workers">The number of readers, and also of writers.</param>
/// <param name="time">The clock.</param>
/// <param name="seed">The seed of all random choices.</param>
internal sealed class DrillWorkload(
    HistoryRecorder recorder, IMultiDcClient client, string datacenter, DrillKeys keys, int workers, TimeProvider time, ulong seed)
{
    public const string Keyspace = "default";

    /// <summary>The keyspace that a drill on registers creates, and drops at its end.</summary>
    public const string Registers = "drill-registers";

    /// <summary>The time limit of an operation.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(40);
    private static readonly TimeSpan StaleTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Runs until it is stopped. Operations that have started are not cancelled.</summary>
    public Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, 2 * workers).Select(worker => WorkAsync(worker, stop)));

    /// <summary>
    /// Reads the local datacenter's state, of any age, until it is stopped. These reads are not linearizable, so they do not belong to the
    /// history.
    /// </summary>
    public async Task ReadStaleAsync(StaleReads served, CancellationToken stop)
    {
        for (var random = RecordedWorker.RandomOf(seed, 999); !stop.IsCancellationRequested; await PauseAsync(random))
        {
            var key = keys.Hot[random.Next(0, keys.Hot.Count)];
            if (await client.GetAsync(Keyspace, key, ReadLevel.Local, StaleTimeout, CancellationToken.None) is ReadServed read)
            {
                served.Add(recorder.Now, read.Datacenter.Value == datacenter);
            }
        }
    }

    /// <summary>Reads every key, and also others. Repeats each read until it is served.</summary>
    public Task ReadAllAsync(CancellationToken stop) => recorder.ReadAllAsync(keys.Hot.Concat(keys.Cold), [client], Timeout, stop);

    private Task WorkAsync(int worker, CancellationToken stop)
    {
        var turn = RecordedWorker.RandomOf(seed, worker).Next(0, keys.Cold.Count);
        return new RecordedWorker(recorder.NewClient(client, Timeout), writes: worker % 2 == 1, seed, worker)
            .RunAsync(random => keys.Choose(turn++, random), PauseAsync, stop);
    }

    private Task PauseAsync(IRandomSource random) =>
        Task.Delay(LongestPause * (random.Next(0, 1_000) / 1_000.0), time, CancellationToken.None);
}
