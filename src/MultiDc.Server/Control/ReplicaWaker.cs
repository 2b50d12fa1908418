using MultiDc.Grains;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control;

/// <summary>
/// Activates the replicas of a datacenter. Orleans activates a replica only when it is called. After a restart somebody must call it.
/// Otherwise a shard without callers could lose a second replica before the first one is back. A replica that runs is not called again
/// while the process lives in which it was seen. When a silo dies, its replicas are no longer active, even if the silo comes back under its
/// old name.
/// </summary>
/// <param name="ask">Calls a replica.</param>
/// <param name="silos">The running silos of the datacenter.</param>
/// <param name="logger">Logs replicas that do not answer.</param>
internal sealed partial class ReplicaWaker(
    Func<ReplicaAddress, Task<ReplicaStatus>> ask, Func<IEnumerable<SiloPlace>> silos, ILogger logger)
{
    private const int AtOnce = 64;

    private readonly Dictionary<ReplicaAddress, SiloAddress> awake = [];
    private int nextToForget;

    /// <summary>Calls the replicas that are not known to be active.</summary>
    public async Task WakeAsync(IEnumerable<ReplicaAddress> replicas)
    {
        // A silo that has just died may still be listed, beside the new process with its name.
        var processes = silos().GroupBy(static silo => silo.Name)
            .ToDictionary(static same => same.Key, static same => same.MaxBy(static silo => silo.Address.Generation)!.Address);
        var alive = processes.Values.ToHashSet();
        foreach (var group in replicas.Where(replica => !awake.TryGetValue(replica, out var process) || !alive.Contains(process))
            .ToArray().Chunk(AtOnce))
        {
            await Task.WhenAll(group.Select(WakeAsync));
        }

        async Task WakeAsync(ReplicaAddress replica)
        {
            try
            {
                awake.Remove(replica);
                if (await ask(replica) is { State: "running" or "joining", Epoch: > 0 } status
                    && processes.TryGetValue(status.Silo, out var process))
                {
                    awake[replica] = process;
                }
            }
            catch (Exception exception)
            {
                LogNotWoken(logger, replica, exception.Message);
            }
        }
    }

    /// <summary>The next <see cref="WakeAsync"/> calls this replica again.</summary>
    public void Forget(ReplicaAddress replica) => awake.Remove(replica);

    /// <summary>Forgets one batch of these, and the next batch next time. So many replicas do not prolong one waking.</summary>
    public void ForgetSome(IReadOnlyList<ReplicaAddress> replicas)
    {
        for (var count = Math.Min(AtOnce, replicas.Count); count > 0; count--)
        {
            nextToForget %= replicas.Count;
            Forget(replicas[nextToForget++]);
        }
    }

    [LoggerMessage(1103, LogLevel.Debug, "Cannot activate replica {Replica}: {Reason}")]
    private static partial void LogNotWoken(ILogger logger, ReplicaAddress replica, string reason);
}
