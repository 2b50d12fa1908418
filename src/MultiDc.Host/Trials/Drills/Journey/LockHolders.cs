using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Raft;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>Takes a lock that others want too, again and again.</summary>
internal sealed class LockHolder(MultiDcLocks locks, string name, string holder, long startedAt, TimeProvider time)
{
    private const int LongestHoldMs = 200;

    /// <summary>Long enough for a busy machine on which a process may stand still.</summary>
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(15);

    private readonly List<Checks.Holding> holdings = [];

    public IReadOnlyList<Checks.Holding> Holdings => holdings;

    public async Task RunAsync(ulong seed, CancellationToken stop)
    {
        var random = new SeededRandomSource(seed);
        while (!stop.IsCancellationRequested)
        {
            DistributedLock held;
            try
            {
                held = await locks.AcquireAsync(DrillWorkload.Keyspace, name, Ttl, holder, stop);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await using (held)
            {
                var from = time.NanosecondsSince(startedAt);
                var lostAt = long.MaxValue;
                await using var told = held.Lost.Register(() => Interlocked.Exchange(ref lostAt, time.NanosecondsSince(startedAt)));
                await Task.Delay(TimeSpan.FromMilliseconds(random.Next(0, LongestHoldMs)), time, CancellationToken.None);
                var to = Math.Min(time.NanosecondsSince(startedAt), Interlocked.Read(ref lostAt));
                if (to > from)
                {
                    holdings.Add(new(holder, held.Token.Value, from, to));
                }
            }
        }
    }
}
