using MultiDc.Client.Health;
using MultiDc.Grains;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Storage;

namespace MultiDc.Server.Diagnostics;

/// <summary>Reports the state of the silo's store, and a lack of memory, to its health checks.</summary>
internal sealed class StoreCondition(IReplicaStore store, BrokenReplicas broken, HealthMonitor health) : ISiloCondition
{
    public (string Problem, bool IsForGood)? Problem => store.Health switch
    {
        _ when broken.LackedMemory => ("the silo has run out of memory: the process must be restarted", true),
        StoreHealth.Ok when health.IsStoreHung => (SiloHealth.HungStore, false),
        StoreHealth.Ok => null,
        StoreHealth.ReadOnly => ("the silo's store has no space and takes no writes", false),
        StoreHealth.Unavailable => ("the silo's database cannot be reached", false),
        _ => ("the silo's store has failed: the process must be restarted", true),
    };
}
