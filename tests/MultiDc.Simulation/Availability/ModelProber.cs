using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Storage;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates <see cref="SiloProber"/> and <see cref="PingTargets"/> around the product's <see cref="HealthMonitor"/>.</summary>
internal sealed class ModelProber(AvailabilityWorld world, Silo silo)
{
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(10);

    private readonly List<ModelGateway> targets =
        [.. silo.Links.Direct.Where(link => link.Datacenter != silo.Datacenter).SelectMany(static link => link.Clients)];

    private Task probe = Task.CompletedTask;

    public void Start() => silo.Machine.Every(silo.Settings.TickInterval, Tick);

    private static Peer PeerOf(ModelGateway target) => new(target.Silo.Datacenter, target.Silo.ToString(), !target.IsWithinCluster);

    private void Tick()
    {
        var before = silo.Health.Fitness;
        var links = targets.ConvertAll(static target => new PeerLink(PeerOf(target), target.IsWithinCluster || target.IsUp));
        var duties = silo.Health.Tick(links, silo.Load.Timer.Read(), world.Now, silo.Load.HasBacklog);
        foreach (var peer in duties.Pings)
        {
            world.Watch(PingAsync(targets.Find(target => PeerOf(target) == peer)!));
        }

        if (duties.ProbesStore && probe.IsCompleted && silo.Store.Health == StoreHealth.Ok)
        {
            probe = silo.Store.PutRecordAsync("health-probe", ReadOnlyMemory<byte>.Empty).AsTask();
            silo.Load.Timer.Watch(probe);
        }

        if (duties.WakesReplicas)
        {
            foreach (var replica in silo.Hosted)
            {
                replica.Running?.Wake();
            }
        }

        if (silo.Health.Fitness != before)
        {
            world.Note($"Became{silo.Health.Fitness}", silo, silo.Health.Report.Delays);
        }
    }

    private async Task PingAsync(ModelGateway target)
    {
        var sentAt = world.Now;
        var ping = target.Connection.CallAsync(0, () => Task.FromResult(target.Silo.Health.Report))
            .WaitAsync(PingTimeout, silo.Machine, target.Connection.Lost);
        await ((Task)ping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (ping.IsCompletedSuccessfully)
        {
            silo.Health.Answered(PeerOf(target), sentAt, await ping, world.Now);
        }
        else
        {
            silo.Health.Failed(PeerOf(target), sentAt);
        }
    }
}
