using System.Collections.Concurrent;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>The probes of this silo's leaders, with one queue for each other silo.</summary>
internal sealed class SiloProbes(
    IProbeCalls calls, TaskScheduler scheduler, TimeProvider time, ReplicaMetrics metrics, ILogger logger)
{
    private readonly ConcurrentDictionary<Guid, ProbeQueue> byStore = [];

    /// <summary>The queue for the silo with this store. A store with stamps belongs to one silo.</summary>
    public ProbeQueue To(Guid storeId) => byStore.GetOrAdd(storeId, _ => new(calls, scheduler, time, metrics, logger));
}
