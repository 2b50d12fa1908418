using MultiDc.Client;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>The readers and writers of a <see cref="RollingHistory"/> in one process.</summary>
internal sealed class HistoryWorkers(SoakClient soak, HistoryRecorder recorder, int count, ulong seed)
{
    private readonly long[] generations = new long[count];
    private long retiredBelow;

    public int Count => count;

    /// <summary>These workers have recorded all their operations on the generations before this one.</summary>
    public long OldestInUse => Enumerable.Range(0, count).Min(worker => Volatile.Read(ref generations[worker]));

    public long RetiredBelow => Volatile.Read(ref retiredBelow);

    public Func<Task<bool>> StepOf(int worker)
    {
        var (client, random) = (recorder.NewClient(soak.Client, DrillWorkload.Timeout), RecordedWorker.RandomOf(seed, worker));
        return async () =>
        {
            Volatile.Write(ref generations[worker], RollingHistory.GenerationAt(recorder.Now));

            // Low numbers are more frequent, so that clients meet.
            var key = RollingHistory.KeyOf(generations[worker], random.Next(0, 1 + random.Next(0, RollingHistory.KeysOfGeneration)));
            if (random.Next(0, 2) == 0)
            {
                return await client.GetAsync(key) is ReadServed;
            }

            await client.WriteAsync(key, random);
            return false;
        };
    }

    /// <summary>Ends the history of each key with a read, and deletes the key. No process may use these generations any more.</summary>
    public async Task<bool> RetireAsync(long below, CancellationToken stop)
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = stop };
        for (; retiredBelow < below; Interlocked.Increment(ref retiredBelow))
        {
            await Parallel.ForAsync(0, RollingHistory.KeysOfGeneration, parallel, async (number, given) =>
            {
                var (key, client) = (RollingHistory.KeyOf(retiredBelow, number), recorder.NewClient(soak.Client, DrillWorkload.Timeout));
                while (await client.GetAsync(key) is not ReadServed || await client.DeleteAsync(key) is not Applied)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), soak.Time, given);
                }
            });
        }

        return true;
    }
}
