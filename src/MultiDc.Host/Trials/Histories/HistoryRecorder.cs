using System.Collections.Concurrent;
using HdrHistogram;
using MultiDc.Client;
using MultiDc.Linearizability;

namespace MultiDc.Trials.Histories;

/// <summary>
/// Records the operations of clients and their results. The drill checks this history at the end, and uses its figures meanwhile.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="keyspace">The keyspace.</param>
/// <param name="startedAt">
/// The timestamp from which all times count. Histories of one machine with the same timestamp can be merged.
/// </param>
/// <param name="firstClient">The first client number, so that recorders do not use the same numbers.</param>
internal sealed class HistoryRecorder(TimeProvider time, string keyspace, long startedAt, int firstClient = 1)
{
    private const long MaxLatencyMicroseconds = 60_000_000;
    private const int Readers = 32;

    private readonly ConcurrentQueue<Operation> operations = new();
    private LongConcurrentHistogram latencies = NewHistogram();
    private int lastClient = firstClient - 1;
    private long done;
    private long longestOverrun;

    /// <summary>The number of operations that have ended.</summary>
    public long Done => Interlocked.Read(ref done);

    public IReadOnlyCollection<Operation> Operations => operations;

    /// <summary>The greatest time by which an answer came after its time limit. Zero if none did.</summary>
    public TimeSpan LongestOverrun => TimeSpan.FromMicroseconds(Interlocked.Read(ref longestOverrun));

    /// <summary>Nanoseconds since the timestamp from which all times count.</summary>
    public long Now => time.NanosecondsSince(startedAt);

    public string Keyspace => keyspace;

    /// <summary>Creates a recorder for another keyspace, whose times count from the same timestamp.</summary>
    public HistoryRecorder ForKeyspace(string other) => new(time, other, startedAt);

    /// <summary>Creates a client whose operations are recorded.</summary>
    /// <param name="client">The client of MultiDc.</param>
    /// <param name="timeout">The time limit of an operation.</param>
    public RecordedClient NewClient(IMultiDcClient client, TimeSpan timeout) => new(this, client, timeout);

    /// <summary>Returns a number for a sequence of operations that do not overlap.</summary>
    public int NewNumber() => Interlocked.Increment(ref lastClient);

    /// <summary>Reads every key, with the clients in turn. Repeats each read until it is served.</summary>
    public Task ReadAllAsync(IEnumerable<string> keys, IReadOnlyList<IMultiDcClient> clients, TimeSpan timeout, CancellationToken stop)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = Readers, CancellationToken = stop };
        return Parallel.ForEachAsync(keys.Index(), options, async (key, _) =>
        {
            var reader = NewClient(clients[key.Index % clients.Count], timeout);
            while (await reader.GetAsync(key.Item) is not ReadServed)
            {
                stop.ThrowIfCancellationRequested();
            }
        });
    }

    /// <summary>Returns the operations since the last call, and forgets them.</summary>
    public List<Operation> TakeOperations()
    {
        var taken = new List<Operation>();
        while (operations.TryDequeue(out var operation))
        {
            taken.Add(operation);
        }

        return taken;
    }

    /// <summary>Returns the latencies since the last call, in microseconds.</summary>
    public HistogramBase TakeLatencies() => Interlocked.Exchange(ref latencies, NewHistogram());

    /// <summary>Records an operation that was answered.</summary>
    /// <param name="operation">The operation with its result. It has no end if its outcome is unknown.</param>
    /// <param name="answeredAt">The time of the answer.</param>
    /// <param name="timeout">The time limit of the operation.</param>
    public void Add(Operation operation, long answeredAt, TimeSpan timeout)
    {
        operations.Enqueue(operation);
        Interlocked.Increment(ref done);
        var tookMicroseconds = (answeredAt - operation.Start) / 1000;
        InterlockedMax(ref longestOverrun, tookMicroseconds - (long)timeout.TotalMicroseconds);
        if (operation.End is not null)
        {
            latencies.RecordValue(Math.Clamp(tookMicroseconds, 1, MaxLatencyMicroseconds));
        }
    }

    private static void InterlockedMax(ref long greatest, long value)
    {
        var known = Interlocked.Read(ref greatest);
        while (value > known)
        {
            var found = Interlocked.CompareExchange(ref greatest, value, known);
            if (found == known)
            {
                return;
            }

            known = found;
        }
    }

    private static LongConcurrentHistogram NewHistogram() => new(1, MaxLatencyMicroseconds, 3);
}
