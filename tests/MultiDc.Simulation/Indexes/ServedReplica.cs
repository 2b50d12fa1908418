using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Server.Replicas;
using MultiDc.Server.Serving;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Indexes;

/// <summary>The product's request handling, in front of one life of a replica.</summary>
internal sealed class ServedReplica : IDisposable
{
    private readonly ReplicaActivation activation;

    public ServedReplica(IndexWorld world, ShardProcess process)
    {
        var (group, number) = world.Locate(process.Replica.Shard);
        var address = new ReplicaAddress(group.ShardAt(number), process.Replica.Datacenter);
        var clock = process.Replica.Clock;

        // Replicas never move here, and their frames go straight to the pump, so the services for that are absent.
        activation = new(
            address, static () => { }, world.View, null!, null!, null!, null!, null!, clock, NullLogger<ReplicaActivation>.Instance);
        activation.Run(new(address, process.Pump, new(ShardWorld.Places), judge: null!, peers: null!, clock, world.Metrics, world.Logger)
        {
            Transactions = process.Transactions,
        });
        Requests = new(address, activation, world.View, clock, world.RequestMetrics, world.LeaseOwners);
        OwnReads = new(address, activation, Requests, world.Settings, clock);
    }

    public ClientRequests Requests { get; }

    public OwnStateReads OwnReads { get; }

    public void Dispose() => activation.Dispose();
}
